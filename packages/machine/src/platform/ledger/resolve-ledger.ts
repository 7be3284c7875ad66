/** Resolves an application's ledger on a machine: its port, its secrets, and the URL for the services. */
import { join } from 'node:path';
import { readIfThere } from '@holdfast/base/files';
import { eraseToken } from '@holdfast/ledger/service';
import type { App } from '@holdfast/spec';
import type { SavedPorts } from '../ports/saved-ports.ts';
import { LEDGER } from '../processes/process-record.ts';
import type { ProcessView } from '../processes/process-table.ts';
import { generatedSecret } from '../state/secret-store.ts';
import type { StateFolder } from '../state/state-folder.ts';

/** The values of LEDGER_URL, by what they allow. They contain secrets. */
export type LedgerUrls = Readonly<Record<'append' | 'erase', string>>;

export interface ResolvedLedger {
  readonly app: string;
  readonly port: number;
  readonly urls: LedgerUrls;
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
  const seed = await generatedSecret(context.state, SEED, SEED_BYTES);
  return { app: app.name, port, urls: ledgerUrls(port, { token, seed }), databaseUrl };
}

/** Returns undefined if the application has never had a ledger. */
export async function storedLedgerUrls(state: StateFolder, port: number): Promise<LedgerUrls | undefined> {
  const files = ledgerFiles(state);
  const token = await readIfThere(files.token);
  const seed = await readIfThere(files.seed);
  return token === undefined || seed === undefined ? undefined : ledgerUrls(port, { token, seed });
}

function ledgerUrls(port: number, secrets: { readonly token: string; readonly seed: string }): LedgerUrls {
  const base = `http://${LEDGER_HOST}:${port}`;
  return { append: `${base}/${secrets.token}`, erase: `${base}/${eraseToken(secrets)}` };
}
