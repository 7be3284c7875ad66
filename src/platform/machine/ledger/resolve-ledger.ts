/** Resolves an application's ledger on a machine: its port, its secrets, and the URL for the services. */
import { join } from 'node:path';
import type { App } from '../../../app/model.ts';
import type { SavedPorts } from '../ports/saved-ports.ts';
import { LEDGER } from '../processes/process-record.ts';
import type { ProcessView } from '../processes/process-table.ts';
import { generatedSecret } from '../state/secret-store.ts';
import type { StateFolder } from '../state/state-folder.ts';

export interface ResolvedLedger {
  readonly app: string;
  readonly port: number;
  /** The LEDGER_URL of the services. It contains a secret. */
  readonly url: string;
  /** The URL with which the ledger creates and uses its tables. */
  readonly databaseUrl: string;
}

export const LEDGER_HOST = '127.0.0.1';
const TOKEN_BYTES = 18;
const SEED_BYTES = 32;

/** The names of its generated secrets. */
const TOKEN = `${LEDGER}/token`;
const SEED = `${LEDGER}/key`;

export interface LedgerFiles {
  readonly token: string;
  readonly seed: string;
  readonly checkpoints: string;
}

export function ledgerFiles({ generated, root }: StateFolder): LedgerFiles {
  return {
    token: join(generated, TOKEN),
    seed: join(generated, SEED),
    checkpoints: join(root, LEDGER),
  };
}

interface ResolveLedgerInput {
  readonly app: App;
  readonly context: { readonly state: StateFolder };
  readonly ports: SavedPorts;
  readonly table: ProcessView;
}

export async function resolveLedger(
  { app, context, ports, table }: ResolveLedgerInput,
  databaseUrl: string | undefined,
): Promise<ResolvedLedger | undefined> {
  if (app.ledger === undefined || databaseUrl === undefined) return undefined;
  const held = table.isRunning(LEDGER) ? table.get(LEDGER)?.port : undefined;
  const port = held ?? (await ports.port(LEDGER, LEDGER_HOST));
  const token = await generatedSecret(context.state, TOKEN, TOKEN_BYTES);
  await generatedSecret(context.state, SEED, SEED_BYTES);
  return { app: app.name, port, url: ledgerUrl(port, token), databaseUrl };
}

export function ledgerUrl(port: number, token: string): string {
  return `http://${LEDGER_HOST}:${port}/${token}`;
}
