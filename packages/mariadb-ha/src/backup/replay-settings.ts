/**
 * Decides which settings a replay of the binary log runs under. The log has a statement's `sql_mode`, character sets and time zone,
 * but no other variable. Pure.
 */
import { settingNumber, type DatabaseSettings } from '@holdfast/mariadb/options';

/**
 * These shape what a statement or a row leaves in a table or its indexes, so the archive records them. No other recorded name
 * reaches a scratch server: sizes may not fit its machine, and paths and addresses are those of the live server.
 */
const SHAPING: readonly string[] =
  `aria_page_checksum block_encryption_mode default_regex_flags default_week_format
  div_precision_increment enforce_storage_engine explicit_defaults_for_timestamp ft_max_word_len ft_min_word_len innodb_compression_default
  innodb_default_row_format innodb_file_per_table innodb_ft_enable_stopword innodb_ft_max_token_size innodb_ft_min_token_size
  innodb_ft_server_stopword_table innodb_ft_user_stopword_table innodb_instant_alter_column_allowed myisam_data_pointer_size
  mysql56_temporal_format old_mode thread_stack`.split(/\s+/);

/**
 * These only decide whether a statement is refused, and a session can change them unseen. Whatever is in the log has succeeded, so
 * a replay refuses nothing.
 */
const LENIENT: DatabaseSettings = {
  innodb_strict_mode: 'OFF',
  max_heap_table_size: '1G',
  system_versioning_alter_history: 'KEEP',
};

/** The same as assignments, for the session of a replica site. */
export const LENIENT_SESSION: string = Object.entries(LENIENT)
  .map(([name, value]) => `${name} = ${settingNumber(value) ?? value}`)
  .join(', ');

/**
 * Selects `name` and `value` of the shaping variables that do not have their defaults. MariaDB reports an enforced engine as
 * its default, although it has none.
 */
export const SHAPING_QUERY = `SELECT LOWER(VARIABLE_NAME) AS name, GLOBAL_VALUE AS value FROM information_schema.SYSTEM_VARIABLES
  WHERE VARIABLE_NAME IN (${SHAPING.map((name) => `'${name}'`).join(', ')})
  AND IF(VARIABLE_NAME = 'enforce_storage_engine', GLOBAL_VALUE <> '',
    GLOBAL_VALUE_ORIGIN NOT IN ('COMPILE-TIME', 'AUTO') AND GLOBAL_VALUE <> IFNULL(DEFAULT_VALUE, '')) ORDER BY 1`;

export function shapingSettings(settings: DatabaseSettings = {}): DatabaseSettings {
  return Object.fromEntries(Object.entries(settings).filter(([name]) => SHAPING.includes(name)));
}

/** Returns the settings of a scratch server that replays what was written under `recorded`. */
export function replaySettings(recorded: DatabaseSettings): DatabaseSettings {
  return { ...shapingSettings(recorded), ...LENIENT };
}

/** Settings that are not known count as unchanged. */
export function haveSettingsChanged(
  before: DatabaseSettings | undefined,
  after: DatabaseSettings | undefined,
): boolean {
  return before !== undefined && after !== undefined && SHAPING.some((name) => before[name] !== after[name]);
}
