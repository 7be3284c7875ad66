import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { OUTAGE } from '../../test/statuses.ts';
import { BARE_STATUS } from '../../test/sample-observations.ts';
import type { Status } from '../platform/status.ts';
import { conditionsOf } from './conditions.ts';
import type { ReconcileResult } from './reconcile.ts';
import type { StatusCondition } from './status-condition.ts';

const READY: Status = {
  ...BARE_STATUS,
  database: { topology: 'single', state: 'ready' },
  migrations: { state: 'applied', applied: 1, pending: 0 },
};
const WAITING: Status = {
  ...READY,
  state: 'changing',
  waiting: [
    { part: 'web', reason: '1 of 2 ready' },
    { part: 'database', reason: 'starts' },
  ],
};
const HELD: Status = {
  ...WAITING,
  migrations: { state: 'held', applied: 0, pending: 1, problem: 'V2__x.sql: statement 3 failed' },
};

function byType(result: Partial<ReconcileResult>, paused = false): Record<string, StatusCondition> {
  const conditions = conditionsOf({ leaving: false, awaitsRouters: false, ...result }, paused);
  return Object.fromEntries(conditions.map((condition) => [condition.type, condition]));
}

/** Ready, Reconciling, Stalled: T or F. */
function letters(conditions: Record<string, StatusCondition>): string {
  return ['Ready', 'Reconciling', 'Stalled'].map((type) => conditions[type]?.status[0] ?? '-').join('');
}

const SITUATIONS: readonly [string, Partial<ReconcileResult>, string, string, RegExp][] = [
  ['everything is there', { status: READY }, 'TFF', 'Ready', /everything is in the desired state/],
  [
    'something is under way',
    { status: WAITING },
    'FTF',
    'Progressing',
    /^web: 1 of 2 ready; database: starts$/,
  ],
  [
    'something is due, and nothing is waited for',
    { status: { ...WAITING, waiting: [] } },
    'FTF',
    'Progressing',
    /being reconciled/,
  ],
  [
    'a migration failed',
    { status: HELD },
    'FFT',
    'MigrationFailed',
    /statement 3 failed\n.*running ones keep serving.*holdfast migrate run/,
  ],
  [
    'the spec can’t be used',
    { problem: 'services: missing' },
    'FFT',
    'InvalidSpec',
    /services: missing\n.*Change the spec/,
  ],
  [
    'the spec can’t be used, and the active one is well',
    { status: READY, problem: 'services: missing' },
    'FFT',
    'InvalidSpec',
    /the active version keeps running/,
  ],
  [
    'a Secret of the user’s is missing',
    { problem: 'the Secret "mail" does not exist', lacksSecret: true },
    'FFT',
    'InvalidSpec',
    /does not exist\nCreate the Secret .*or change the spec; the active version keeps running/,
  ],
  [
    'a release was rolled back',
    { status: READY, refused: 'web: 0 of 2 ready' },
    'FFT',
    'RolledBack',
    /web: 0 of 2 ready.*until the spec changes/,
  ],
  [
    'a service does not get ready, and there is nothing to go back to',
    { status: WAITING, stuck: 'web: no such image' },
    'FFT',
    'NotReadyInTime',
    /no such image\n.*deploy it again/,
  ],
];

for (const [what, result, expected, reason, words] of SITUATIONS) {
  test(`${what}: ${expected} for Ready, Reconciling, Stalled`, () => {
    const conditions = byType(result);
    assert.equal(letters(conditions), expected);
    assert.equal(conditions['Ready']?.reason, reason);
    assert.match(conditions['Ready']?.message ?? '', new RegExp(words.source, 's'));
  });
}

test('a rollback has its own condition, which is present only then', () => {
  assert.equal(byType({ status: READY, refused: 'web: too slow' })['RolledBack']?.status, 'True');
  assert.equal(byType({ status: READY })['RolledBack'], undefined);
});

test('problems that do not affect readiness are reported in separate conditions', () => {
  const conditions = byType({ status: READY, volumeProblem: 'it never shrinks' });
  assert.equal(letters(conditions), 'TFF');
  assert.equal(conditions['VolumeAsWanted']?.status, 'False');
});

test('a paused application is not reconciling, and stays ready if it was', () => {
  assert.equal(letters(byType({ status: READY }, true)), 'TFF');
  const conditions = byType({ status: WAITING }, true);
  assert.equal(letters(conditions), 'FFF');
  assert.match(conditions['Ready']?.message ?? '', /^paused: nothing is changed\. web: 1 of 2 ready/);
  assert.match(conditions['Reconciling']?.message ?? '', /paused/);
});

test("a message stays within the API server's size limit", () => {
  const { Ready } = byType({ problem: 'x'.repeat(50_000) });
  assert.ok((Ready?.message.length ?? 0) <= 32_768);
});

const text = fc.string({ minLength: 1 });
const situation = fc.record(
  {
    status: fc.constantFrom(READY, WAITING, HELD, { ...WAITING, waiting: [] }),
    problem: text,
    refused: text,
    stuck: text,
    leaving: fc.boolean(),
    awaitsRouters: fc.boolean(),
  },
  { requiredKeys: ['leaving', 'awaitsRouters'] },
);

test('in every situation each condition has a reason and a sentence, and they never contradict each other', async () => {
  await fc.assert(
    fc.property(situation, fc.boolean(), (result, paused) => {
      const conditions = conditionsOf(result, paused);
      for (const { reason, message, type } of conditions) {
        // The pattern that the API server asks of a reason.
        assert.match(reason, /^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$/);
        assert.notEqual(message.trim(), '', type);
      }
      const all = letters(byType(result, paused));
      assert.ok(['TFF', 'FTF', 'FFT', ...(paused ? ['FFF'] : [])].includes(all), all);
      assert.ok(all !== 'TFF' || result.status?.state === 'ready');
    }),
  );
});

test('an application that serves with less redundancy is Ready, and says what it lacks', () => {
  const redundancy = { degraded: ['database: 2 of 3 servers are ready'], sharedNodes: ['web: on one node'] };
  const status = { ...READY, redundancy: [...redundancy.degraded, ...redundancy.sharedNodes] };
  const conditions = byType({ status, redundancy });
  assert.equal(letters(conditions), 'TFF');
  assert.match(conditions['Ready']?.message ?? '', /2 of 3 servers are ready; web: on one node$/);
  const sides = (all: Record<string, StatusCondition>): unknown => [
    all['FullyReplicated']?.status,
    all['SpreadOverNodes']?.status,
  ];
  assert.deepEqual(sides(conditions), ['False', 'False']);
  assert.deepEqual(sides(byType({ status: READY, redundancy: { degraded: [], sharedNodes: [] } })), [
    'True',
    'True',
  ]);
  assert.deepEqual(sides(byType({ status: READY, redundancy: { degraded: [] } })), ['True', undefined]);
});

test('an instance that stays unready stalls the application with its cause', () => {
  const conditions = byType({ status: WAITING, unready: 'web-1: /ready hangs' });
  assert.equal(letters(conditions), 'FFT');
  assert.match(conditions['Stalled']?.message ?? '', /^web-1: .ready hangs/);
});

test('a database that is down has a condition with the cause', () => {
  const database = { topology: 'single', state: 'unready', problem: 'its volume is full' };
  const { status, message } = byType({ status: WAITING, database })['DatabaseReady'] ?? {};
  assert.deepEqual([status, message], ['False', 'its volume is full']);
});

test('Ready names an outage first, also while the application is stalled for another reason', () => {
  assert.match(
    byType({ status: OUTAGE })['Ready']?.message ?? '',
    /^database: no primary.*worker-1: dead: exit code 1; web: 0 of 1 ready$/,
  );
  const { reason, message = '' } = byType({ status: OUTAGE, refused: 'web: too slow' })['Ready'] ?? {};
  assert.equal(reason, 'RolledBack');
  assert.match(message, /^database: no primary.*\nweb: too slow/);
});
