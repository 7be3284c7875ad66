import type { DatabaseSettings } from '@holdfast/mariadb/options';

/** Variables that tuning guides and the instructions of common applications set, with typical values other than the defaults. */
export const COMMONLY_TUNED: DatabaseSettings = Object.fromEntries(
  `slow_query_log=ON long_query_time=0.5 log_queries_not_using_indexes=ON log_slow_admin_statements=ON
  log_slow_verbosity=query_plan,explain log_slow_rate_limit=10 min_examined_row_limit=100 log_output=FILE general_log=ON log_warnings=3
  innodb_print_all_deadlocks=ON userstat=ON performance_schema=ON max_connections=300 max_user_connections=250 max_connect_errors=100000
  back_log=200 thread_cache_size=64 thread_handling=pool-of-threads thread_pool_size=4 thread_stack=512K wait_timeout=600
  interactive_timeout=600 connect_timeout=20 net_read_timeout=120 net_write_timeout=120 idle_transaction_timeout=300
  lock_wait_timeout=60 innodb_lock_wait_timeout=10 max_allowed_packet=256M net_buffer_length=32K max_prepared_stmt_count=65536
  table_open_cache=1000 table_definition_cache=2000 open_files_limit=20000 tmp_table_size=64M max_heap_table_size=64M sort_buffer_size=4M
  join_buffer_size=4M read_buffer_size=1M read_rnd_buffer_size=1M bulk_insert_buffer_size=16M key_buffer_size=32M
  myisam_sort_buffer_size=64M aria_pagecache_buffer_size=64M query_cache_type=1 query_cache_size=64M query_cache_limit=2M
  group_concat_max_len=4M max_sort_length=2048 max_recursive_iterations=5000 binlog_cache_size=1M optimizer_search_depth=0
  optimizer_switch=mrr=on,rowid_filter=off optimizer_use_condition_selectivity=1 use_stat_tables=NEVER histogram_size=100
  character_set_server=utf8mb4 collation_server=utf8mb4_unicode_ci time_zone=+00:00 lc_time_names=en_GB tx_isolation=READ-COMMITTED
  sql_mode=STRICT_ALL_TABLES,ONLY_FULL_GROUP_BY explicit_defaults_for_timestamp=OFF local_infile=OFF ft_min_word_len=3
  innodb_ft_min_token_size=2 innodb_ft_enable_stopword=OFF innodb_log_file_size=128M innodb_log_buffer_size=32M innodb_io_capacity=1000
  innodb_io_capacity_max=4000 innodb_read_io_threads=8 innodb_write_io_threads=8 innodb_purge_threads=2 innodb_flush_neighbors=0
  innodb_file_per_table=ON innodb_default_row_format=dynamic innodb_strict_mode=OFF innodb_adaptive_hash_index=ON
  innodb_stats_on_metadata=OFF innodb_stats_persistent_sample_pages=50 innodb_lru_scan_depth=512 innodb_max_dirty_pages_pct=50
  innodb_old_blocks_time=500 innodb_open_files=1000 innodb_autoinc_lock_mode=2 innodb_buffer_pool_dump_pct=50
  innodb_online_alter_log_max_size=1G innodb_sort_buffer_size=8M innodb_rollback_on_timeout=ON innodb_deadlock_detect=OFF`
    .split(/\s+/)
    .map((entry) => [entry.slice(0, entry.indexOf('=')), entry.slice(entry.indexOf('=') + 1)]),
);
