import assert from 'node:assert/strict';
import { test } from 'node:test';
import { matters } from './server-variables.ts';

test('variables that affect a definition or a result matter, and those about the machine do not', () => {
  for (const name of [
    'old_mode',
    'div_precision_increment',
    'enforce_storage_engine',
    'innodb_force_primary_key',
    'innodb_read_only_compressed',
    'mysql56_temporal_format',
    'system_versioning_alter_history',
    'tx_isolation',
  ])
    assert.ok(matters(name), name);
  for (const name of [
    'innodb_buffer_pool_size',
    'general_log_file',
    'general_log',
    'slow_query_log',
    'event_scheduler',
    'read_only',
    'wsrep_on',
    'max_connections',
    'wait_timeout',
    'innodb_io_capacity_max',
  ])
    assert.ok(!matters(name), name);
});
