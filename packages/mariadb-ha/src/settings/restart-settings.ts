/**
 * Tells the settings that need a restart from the dynamic ones. The list is static, so that a controller without a
 * MariaDB can plan with it. packages/mariadb-ha/test/settings-catalog.soak.ts compares it with every supported series. Pure.
 */
import { namesLike, type DatabaseSettings } from '@holdfast/mariadb/options';

/** These are read-only in at least one series. */
const READ_ONLY =
  namesLike(`aria_block_size aria_force_start_after_recovery_failures aria_pagecache_buffer_size
  aria_pagecache_file_hash_size back_log date_format datetime_format time_format ft_max_word_len ft_min_word_len
  ft_query_expansion_limit innodb_adaptive_hash_index_parts innodb_autoinc_lock_mode innodb_buffer_pool_chunk_size
  innodb_buffer_pool_load_at_startup innodb_fatal_semaphore_wait_threshold innodb_ft_max_token_size
  innodb_ft_min_token_size innodb_ft_sort_pll_degree innodb_linux_aio innodb_log_buffer_size innodb_log_file_mmap
  innodb_log_write_ahead_size innodb_numa_interleave innodb_open_files innodb_rollback_on_timeout innodb_sort_buffer_size
  innodb_use_atomic_writes innodb_use_native_aio large_pages log_tc_size max_digest_length metadata_locks_* myisam_block_size myisam_mmap_size
  myisam_recover_options open_files_limit performance_schema* skip_show_database table_open_cache_instances
  thread_handling thread_stack`);

/**
 * `SET GLOBAL` is not enough for these. Resizing the redo log aborts a clone, applier threads cannot change while
 * they run, the character set must be known before the database is created, the key cache has no `DEFAULT`, that of
 * `innodb_snapshot_isolation` is wrong for upgraded data, and `max_user_connections` and `thread_pool_size` depend on how the
 * server was started.
 */
const AT_START = namesLike(`innodb_log_file_size slave_parallel_* wsrep_slave_threads character_set_server
  character_set_collations collation_server key_buffer_size key_cache_* max_user_connections thread_pool_size
  innodb_snapshot_isolation`);

/**
 * These decide what a schema change does, but are not replicated with it. An applier thread keeps the values that it
 * started with, so after `SET GLOBAL` a replica could reject a table that its primary has created.
 */
const FOR_APPLIERS = namesLike(`innodb_strict_mode innodb_default_row_format innodb_compression_default
  innodb_force_primary_key innodb_ft_enable_stopword system_versioning_alter_history alter_algorithm old_mode`);

export function needsRestart(name: string): boolean {
  return [READ_ONLY, AT_START, FOR_APPLIERS].some((names) => names.test(name));
}

/** Returns the settings that go into the option file. Changing one restarts the servers. */
export function restartSettings(settings: DatabaseSettings = {}): DatabaseSettings {
  return Object.fromEntries(Object.entries(settings).filter(([name]) => needsRestart(name)));
}

/** Returns the settings that are applied with `SET GLOBAL`. */
export function dynamicSettings(settings: DatabaseSettings = {}): DatabaseSettings {
  return Object.fromEntries(Object.entries(settings).filter(([name]) => !needsRestart(name)));
}
