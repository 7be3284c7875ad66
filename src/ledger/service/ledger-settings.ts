/** What a ledger process is told at its start, by its environment. */
import { readFileSync } from 'node:fs';
import { UserError } from '../../base/errors.ts';

export interface LedgerSettings {
  readonly databaseUrl: string;
  readonly host: string;
  readonly port: number;
  /** Where the other processes reach this one. */
  readonly address: string;
  /** Names this process among those of the application. */
  readonly instance: string;
  readonly app: string;
  readonly token: string;
  /** The seed of the key that signs. */
  readonly seed: string;
}

/** @throws UserError for what is missing */
export function ledgerSettings(env: Readonly<Record<string, string | undefined>>): LedgerSettings {
  const required = (name: string): string => {
    const value = env[name];
    if (value === undefined || value === '')
      throw new UserError(`${name} is missing: holdfast up starts the ledger and gives it what it needs`);
    return value;
  };
  return {
    databaseUrl: required('DATABASE_URL'),
    host: required('HOST'),
    port: Number(required('PORT')),
    address: `http://${inUrl(env['POD_IP'] ?? required('HOST'))}:${required('PORT')}`,
    instance: required('INSTANCE'),
    app: required('HOLDFAST_LEDGER_APP'),
    token: secretIn(required('HOLDFAST_LEDGER_TOKEN_FILE')),
    seed: secretIn(required('HOLDFAST_LEDGER_KEY_FILE')),
  };
}

/** An IPv6 address stands in brackets there. */
function inUrl(host: string): string {
  return host.includes(':') ? `[${host}]` : host;
}

function secretIn(file: string): string {
  try {
    return readFileSync(file, 'utf8').trim();
  } catch (cause) {
    throw new UserError(`${file} cannot be read`, { cause });
  }
}
