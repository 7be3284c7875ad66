/** The settings of a ledger process, from its environment. */
import { readFileSync } from 'node:fs';
import { UserError } from '@holdfast/base';
import { inUrl } from '@holdfast/base/network';

export interface LedgerSettings {
  readonly databaseUrl: string;
  readonly host: string;
  readonly port: number;
  /** The URL at which other ledger processes reach this one. */
  readonly address: string;
  /** The name of this process, unique within the application. */
  readonly instance: string;
  readonly app: string;
  readonly token: string;
  /** The seed of the signing key. */
  readonly seed: string;
}

/** @throws UserError if a variable is missing */
export function ledgerSettings(env: Readonly<Record<string, string | undefined>>): LedgerSettings {
  const required = (name: string): string => {
    const value = env[name];
    if (value === undefined || value === '')
      throw new UserError(`${name} is missing: the controller starts the ledger and gives it what it needs`);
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

function secretIn(file: string): string {
  try {
    return readFileSync(file, 'utf8').trim();
  } catch (cause) {
    throw new UserError(`${file} cannot be read`, { cause });
  }
}
