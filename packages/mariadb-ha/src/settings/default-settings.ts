/** Holdfast's own values of dynamic variables, and the changes that bring a server from one set to another. Pure. */
import { SQL_MODE } from '@holdfast/mariadb';
import { settingNumber, type DatabaseSettings } from '@holdfast/mariadb/options';
import { queryLogFiles } from './query-logs.ts';
import { dynamicSettings } from './restart-settings.ts';

/** The value at a start, and the least that a service may use by default. account-limits.ts raises it. */
export const MAX_CONNECTIONS = 500;
/** Twice MariaDB's default. The SQL proxy gives one service at most half, so a lone service gets as many as on a stock server. */
const MAX_PREPARED_STATEMENTS = 32_764;
/** This entry of the published settings is no variable. It holds the policy of account-limits.ts. */
export const POLICY_KEY = 'holdfast_accounts';

/**
 * Several servers enforce InnoDB, even for temporary tables. With NO_ENGINE_SUBSTITUTION, a statement that names another engine
 * would fail instead of getting InnoDB.
 */
const MEMBER_SQL_MODE = SQL_MODE.replace(',NO_ENGINE_SUBSTITUTION', '');

/** MariaDB's defaults of `innodb_io_capacity` and `innodb_io_capacity_max`, in pages per second. */
const IO_CAPACITY = 200;
const IO_CAPACITY_MAX = 2_000;
const PAGE_BYTES = 16_384;

/** The values at a start, where `SET GLOBAL name = DEFAULT` would give another one. */
const START_VALUES: ReadonlyMap<string, string> = new Map([
  ['max_connections', String(MAX_CONNECTIONS)],
  ['innodb_io_capacity_max', String(IO_CAPACITY_MAX)],
]);

export interface SettingsInput {
  /** The size of the buffer pool, in bytes. */
  readonly memory: number;
  readonly settings?: DatabaseSettings | undefined;
  /** It is one of several servers, whose agents switch the event scheduler on the primary. */
  readonly isMember: boolean;
  /** With several sites, the fence switches the event scheduler. */
  readonly startsFenced?: boolean | undefined;
  readonly holdsEvents?: boolean | undefined;
}

/** Returns the variables that a server gets by `SET GLOBAL`: Holdfast's defaults, overridden by the file's settings. */
export function globalVariables({
  memory,
  settings,
  isMember,
  startsFenced,
  holdsEvents,
}: SettingsInput): DatabaseSettings {
  const { [POLICY_KEY]: _, ...own } = dynamicSettings(settings);
  return {
    max_prepared_stmt_count: String(MAX_PREPARED_STATEMENTS),
    ...queryLogFiles(own),
    ...ioCapacity(memory, own),
    ...(isMember ? { sql_mode: MEMBER_SQL_MODE } : {}),
    ...own,
    ...(isMember || startsFenced === true ? {} : { event_scheduler: holdsEvents === true ? 'OFF' : 'ON' }),
  };
}

/** Background flushing can write the whole buffer pool in about a minute, up to a rate that any SSD sustains. */
function ioCapacity(memory: number, own: DatabaseSettings): DatabaseSettings {
  const given = (name: string): number | undefined => Number(settingNumber(own[name] ?? '')) || undefined;
  const fitting = Math.min(Math.floor(memory / PAGE_BYTES / 60 / 100) * 100, IO_CAPACITY_MAX);
  const capacity =
    given('innodb_io_capacity') ?? Math.min(fitting, given('innodb_io_capacity_max') ?? fitting);
  return {
    ...(capacity > IO_CAPACITY ? { innodb_io_capacity: String(capacity) } : {}),
    // MariaDB derives the maximum like this too, but only at a start.
    ...(2 * capacity > IO_CAPACITY_MAX ? { innodb_io_capacity_max: String(2 * capacity) } : {}),
  };
}

/** A variable and its new value. Undefined stands for MariaDB's default. */
export type SettingChange = readonly [name: string, value: string | undefined];

/** Returns the changes from `before` to `after`. A variable that is no longer set returns to its value at a start. */
export function settingChanges(before: DatabaseSettings, after: DatabaseSettings): SettingChange[] {
  const removed = Object.keys(before).filter((name) => !Object.hasOwn(after, name));
  return [
    ...removed.map((name) => [name, START_VALUES.get(name)] as const),
    ...Object.entries(after).filter(([name, value]) => before[name] !== value),
  ];
}
