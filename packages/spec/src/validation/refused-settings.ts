/**
 * The entries of `database.settings` that Holdfast refuses, and why. Whether MariaDB knows the other names and accepts
 * their values depends on its version, so a real server decides that (check-settings.ts in @holdfast/mariadb). That check
 * takes only a variable's full name, so no abbreviation gets past this list. Pure.
 */
import { namesLike, settingName, settingNumber } from '@holdfast/mariadb/options';
import { settingText, type SettingInFile } from '../database-settings.ts';
import type { AppDraft } from './draft.ts';
import { expectedValue, refusedKey, type RuleFinding } from './rule-findings.ts';

type Refusal = readonly [names: RegExp, reason: string];

/** These only tune replication, so they are exempt from the patterns below. */
const TUNING = namesLike(`binlog_cache_size binlog_stmt_cache_size binlog_commit_wait_* slave_parallel_threads
  slave_parallel_max_queued wsrep_slave_threads wsrep_log_conflicts`);

/** The first match gives the reason. */
const REFUSALS: readonly Refusal[] = [
  [namesLike('innodb_buffer_pool_size*'), 'set database.memory instead'],
  [namesLike('event_scheduler'), 'Holdfast runs events itself, on the primary only'],
  [
    namesLike(`innodb_flush_log_at_trx_commit innodb_doublewrite innodb_flush_method innodb_fast_shutdown sync_binlog
      sync_frm innodb_force_recovery innodb_read_only default_storage_engine storage_engine
      enforce_storage_engine ignore_builtin_innodb debug*`),
    'Holdfast fixes it, so that a crash cannot lose an acknowledged write or leave half of one',
  ],
  [
    namesLike(`binlog_* log_bin* max_binlog_* expire_logs_days *relay_log* gtid_* rpl_* slave_* replicate_* report_*
      master_* sync_master_info read_binlog_speed_limit log_slave_updates init_slave server_id read_only wsrep_*
      skip_replication skip_parallel_replication skip_slave_start secure_timestamp`),
    'Holdfast manages replication and failover, which depend on it',
  ],
  [
    namesLike('lower_case_table_names innodb_page_size innodb_undo_tablespaces innodb_data_file_path'),
    'it is fixed when the data directory is initialized',
  ],
  [
    namesLike(`*dir *_directory *_file *_filename *_path *_basename ignore_db_dirs log_error socket port extra_port bind_address
      skip_networking skip_name_resolve proxy_protocol_networks redirect_url`),
    "Holdfast chooses the server's files and addresses",
  ],
  [
    namesLike(`skip_grant_tables secure_* ssl_* tls_* require_secure_transport plugin_* init_connect old_passwords
      default_password_lifetime disconnect_on_expired_password max_password_errors allow_suspicious_udfs`),
    'Holdfast manages accounts, plugins and TLS',
  ],
  [
    namesLike('encrypt_* (aria|innodb)*encrypt*'),
    'it needs a key management plugin; encrypt the volume instead',
  ],
  [
    namesLike(`autocommit completion_type tx_read_only transaction_read_only sql_(?!mode$)* max_join_size
      max_statement_time max_session_mem_used foreign_key_checks unique_checks check_constraint_checks lc_messages old
      system_versioning_asof tcp_nodelay
      character_set_(client|connection|database|filesystem|results) collation_(connection|database)`),
    "it would also apply to migrations, clones and failovers; use SET SESSION in the application's connections",
  ],
  [
    namesLike('*_now *_abort innodb_monitor_* innodb_max_purge_lag_wait'),
    'it triggers an action, and is not a setting',
  ],
  [
    namesLike('loose_* maximum_* enable_* disable_* autoset_* skip_(?!show_database$)*'),
    "write the variable's own name without a prefix, and ON or OFF as the value of a switch",
  ],
];

const GALERA_REFUSAL: Refusal = [
  namesLike('auto_increment_* innodb_autoinc_lock_mode'),
  'Galera depends on it to keep the AUTO_INCREMENT values of its servers apart',
];

/** The smallest values with which Holdfast itself works, and what needs them. */
const MINIMUMS: ReadonlyMap<string, readonly [least: string, reason: string]> = new Map([
  ['max_allowed_packet', ['16M', "the ledger's batches need that much"]],
  ['max_connections', ['20', 'Holdfast and the replicas need connections too']],
  ['max_prepared_stmt_count', ['100', 'migrations use prepared statements']],
  ['wait_timeout', ['60', "Holdfast's own connections would be closed"]],
  ['innodb_log_file_size', ['32M', 'a clone cannot keep up with a smaller redo log']],
]);

/** The values that some variables are limited to, and the same in words. */
const CHOICES: ReadonlyMap<string, readonly [RegExp, string]> = new Map([
  ['thread_handling', [/^(?:one|pool)/i, 'one-thread-per-connection or pool-of-threads']],
  [
    'log_output',
    [/FILE|NONE/i, 'FILE, because the entries go to `holdfast logs` and no account may read the log tables'],
  ],
]);

/** A number is refused too, because it could stand for one of these modes. */
const QUOTING_MODES = /NO_BACKSLASH_ESCAPES|EMPTY_STRING_IS_NULL|ORACLE|^\s*\d/i;

/** Returns why a variable cannot be set, or undefined if it can. */
export function nameRefusal(name: string, isGalera: boolean): string | undefined {
  if (TUNING.test(name)) return undefined;
  return [...REFUSALS, ...(isGalera ? [GALERA_REFUSAL] : [])].find(([names]) => names.test(name))?.[1];
}

/** Returns what the value should have been, or undefined if it is allowed. */
function allowedValues(name: string, value: string): string | undefined {
  if (name === 'sql_mode' && QUOTING_MODES.test(value))
    return "names of modes other than NO_BACKSLASH_ESCAPES, EMPTY_STRING_IS_NULL and ORACLE, which change how Holdfast's own statements are read";
  const [pattern, words] = CHOICES.get(name) ?? [];
  if (pattern?.test(value) === false) return words;
  const [least, reason] = MINIMUMS.get(name) ?? [];
  if (least === undefined || Number(settingNumber(value)) >= Number(settingNumber(least))) return undefined;
  return settingNumber(value) === undefined ? `a number such as ${least}` : `at least ${least}: ${reason}`;
}

export function refusedSettings({ topology, settings }: NonNullable<AppDraft['database']>): RuleFinding[] {
  const isGalera = topology === 'galera';
  const entries = Object.entries(settings ?? {});
  return entries.flatMap(([key, value]): RuleFinding[] => {
    const path = ['database', 'settings', key] as const;
    const name = settingName(key);
    const [first] = entries.find(([other]) => settingName(other) === name) ?? [];
    const why = first === key ? nameRefusal(name, isGalera) : `it is the same variable as ${first}`;
    if (why !== undefined) return [refusedKey(path, why)];
    // The schema reports a map, a list or a missing value.
    const expected =
      typeof value === 'object' ? undefined : allowedValues(name, settingText(value as SettingInFile));
    return expected === undefined ? [] : [expectedValue(path, expected)];
  });
}
