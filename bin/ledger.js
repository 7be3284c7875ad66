// `holdfast/ledger`: the sources in the repository, what they are compiled to in the package.
import { existsSync } from 'node:fs';

const source = new URL('../packages/ledger/src/client/index.ts', import.meta.url);
const built = new URL('../dist/ledger/client/index.js', import.meta.url);
const client = await import((existsSync(source) ? source : built).href);

export const {
  Ledger,
  LedgerConflictError,
  LedgerProofError,
  LedgerRefusedError,
  LedgerUnavailableError,
  verifyCheckpoint,
  verifyConsistency,
  verifyInclusion,
} = client;
