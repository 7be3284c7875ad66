/** Sets global variables on a running server, and finds the values that MariaDB has silently replaced. */
import { messageOf } from '@holdfast/base';
import { isFatal, type ServerRow } from '@holdfast/mariadb';
import { settingNumber } from '@holdfast/mariadb/options';
import type { SettingChange } from './default-settings.ts';
import { plainSwitch, setGlobalSql } from './setting-syntax.ts';

export type Query = (sql: string) => Promise<readonly ServerRow[]>;

/** A system variable as information_schema describes it. */
export interface Variable {
  readonly value: string;
  /** For example BOOLEAN, ENUM or BIGINT UNSIGNED. */
  readonly type: string;
  /** Whether `SET GLOBAL` has set it since the start. */
  readonly wasSet: boolean;
  /** For a whole number: the values that it takes, in words. */
  readonly range: string | undefined;
}

const VARIABLES = `SELECT LOWER(VARIABLE_NAME) AS name, GLOBAL_VALUE AS value, VARIABLE_TYPE AS type,
  GLOBAL_VALUE_ORIGIN AS origin, CONCAT(NUMERIC_MIN_VALUE, ' to ', NUMERIC_MAX_VALUE,
    IF(NUMERIC_BLOCK_SIZE > 1, CONCAT(' in steps of ', NUMERIC_BLOCK_SIZE), '')) AS allowed
  FROM information_schema.SYSTEM_VARIABLES`;

export async function readVariables(query: Query): Promise<ReadonlyMap<string, Variable>> {
  const variables = (await query(VARIABLES)).map(({ name, value, type, origin, allowed }) => {
    const range = typeof allowed === 'string' ? allowed : undefined;
    return [
      String(name),
      { value: String(value), type: String(type), wasSet: origin === 'SQL', range },
    ] as const;
  });
  return new Map(variables);
}

/**
 * Applies the changes, and returns what is wrong with each one that did not take effect.
 * @throws if the connection fails
 */
export async function setVariables(
  query: Query,
  changes: readonly SettingChange[],
): Promise<ReadonlyMap<string, string>> {
  const problems = await attempt(query, changes);
  // One variable may limit another that was set before it.
  return problems.size === 0 ? problems : attempt(query, changes);
}

async function attempt(query: Query, changes: readonly SettingChange[]): Promise<Map<string, string>> {
  const errors = new Map<string, string>();
  for (const change of changes)
    await query(setGlobalSql(change)).catch((error: unknown) => {
      if (isFatal(error)) throw error;
      errors.set(change[0], messageOf(error));
    });
  const variables = await readVariables(query);
  const problems = changes.flatMap(([name, value]) => {
    const variable = variables.get(name);
    // A variable that this server lacks needs no reset.
    if (value === undefined && variable === undefined) return [];
    const problem = errors.get(name) ?? (value && variable && valueProblem(variable, value));
    return problem === undefined || problem === '' ? [] : [[name, problem] as const];
  });
  return new Map(problems);
}

/** Compares a number or a switch with what the server has made of it. Other types fail loudly by themselves. Pure. */
export function valueProblem({ value, type, range }: Variable, requested: string): string | undefined {
  if (type === 'BOOLEAN')
    return /^(?:ON|OFF|0|1)$/i.test(plainSwitch(requested))
      ? undefined
      : `expected ON or OFF; found "${requested}"`;
  if (!/INT|DOUBLE/.test(type) || Number(settingNumber(requested)) === Number(value)) return undefined;
  return `MariaDB would use ${value} instead of ${requested}${range === undefined ? '' : `; it takes ${range}`}`;
}
