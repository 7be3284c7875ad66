import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BARE_STATUS } from '../../test/sample-observations.ts';
import type { Status } from '../platform/status.ts';
import { statusMetrics } from './status-metrics.ts';

const linesOf = (status: Status): string[] =>
  statusMetrics(status).map(({ name, labels, value }) =>
    [name.replace('holdfast_', ''), ...Object.values(labels), value].join(' '),
  );

test('components that an application lacks have no metrics, so they raise no alert', () => {
  assert.deepEqual(linesOf(BARE_STATUS), [
    'app_state ready 1',
    'app_state changing 0',
    'app_state failing 0',
    'component_ready router 1',
  ]);
});

test('a drain, a loss, a dead primary, a held migration and a failed backup all show, without their texts', () => {
  const instance = {
    pid: 1,
    address: '',
    incarnation: 'x',
    since: 0,
    failures: 0,
    failed: false,
    problem: 'alice',
  };
  const lines = linesOf({
    ...BARE_STATUS,
    services: [
      {
        name: 'login',
        stateful: true,
        wanted: 2,
        ready: 1,
        epoch: 7,
        lost: { slots: 12, epoch: 6, at: 5_000, reason: 'alice' },
        copies: { alone: 3, incomplete: 2, pending: 9, silent: [] },
        instances: [
          { ...instance, id: 'login-1', state: 'ready', sessions: 40, share: 0.75 },
          { ...instance, id: 'login-2', state: 'leaving', pinned: 4 },
        ],
      },
    ],
    database: {
      topology: 'replication',
      state: 'unready',
      members: [{ id: 'a', role: 'primary', state: 'unready' }],
    },
    migrations: {
      state: 'applied',
      applied: 3,
      pending: 1,
      contract: { state: 'held', files: [], reason: 'alice' },
    },
    backup: { state: 'failed', to: 'alice', until: 9_500 },
  });
  const expected = [
    'service_instances_desired login 2',
    'service_instances login ready 1',
    'service_instances login leaving 1',
    'service_instances login dead 0',
    'instance_sessions login login-1 40',
    'instance_share_ratio login login-1 0.75',
    'instance_draining_users login login-2 4',
    'service_owner_table_changes_total login 7',
    'service_unreplicated_slots login 5',
    'service_last_session_loss_timestamp_seconds login 5',
    'service_last_session_loss_slots login 12',
    'component_ready database 0',
    'database_member_primary a 0',
    'migrations_failed 1',
    'component_ready backup 0',
    'backup_newest_restorable_timestamp_seconds 9.5',
  ];
  assert.deepEqual(
    expected.filter((line) => !lines.includes(line)),
    [],
  );
  assert.doesNotMatch(lines.join('\n'), /alice|last_verified/);
});

test('a comparison shows which server differs, without table names or keys', () => {
  const members = ['a', 'b', 'c'].map((id) => ({ id, role: 'replica', state: 'ready' }));
  const differences = [{ server: 'b', table: 'shop.users', kind: 'rows' as const, range: 'alice' }];
  const comparison = { state: 'differs' as const, comparedAt: 9_000, unverified: ['c'], differences };
  const lines = linesOf({
    ...BARE_STATUS,
    database: { topology: 'galera', state: 'ready', members, comparison },
  });
  assert.deepEqual(
    lines.filter((line) => /(differs|unverified) . 1|compar|alice|users/.test(line)),
    [
      'database_member_differs b 1',
      'database_member_unverified c 1',
      'database_comparison_failed 0',
      'database_last_compared_timestamp_seconds 9',
    ],
  );
});
