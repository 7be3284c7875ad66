/** The limit is named from what was measured, also where others are on the machine. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DatabaseUse } from '@holdfast/mariadb/activity';
import type { StageResult } from '../../load/load.ts';
import type { PartUse } from './machine-use.ts';
import { describeLimit } from './limit.ts';
import { nameLimit, type StageObservation } from './name-limit.ts';

const stage: StageResult = {
  users: 1000,
  offered: 200,
  served: 190,
  errors: 0,
  failures: {},
  latency: 900,
  median: 400,
  isCutShort: false,
  load: { processes: 1, cpu: 0.1, busiest: 0.1, delay: 2 },
  histogram: '',
};
const database: DatabaseUse = {
  connections: 20,
  active: 1,
  held: 0,
  committing: 0,
  acknowledging: 0,
  reading: 0,
  locked: 0,
  statements: 500,
  commits: 50,
  refused: 0,
  mostConnections: 500,
};

/** A part whose busiest thread runs for `ran` of the time, and waits for a CPU for `waited`. */
function part(name: string, ran: number, waited = 0): PartUse {
  const service = name.includes('database') ? {} : { service: name.replace(/-\d$/, '') };
  return {
    name,
    ...service,
    cpu: ran,
    wanted: ran + waited,
    busiest: { ran, waited },
    memory: 1,
    written: 0,
  };
}

interface Case {
  readonly parts: readonly PartUse[];
  readonly busy?: number;
  readonly database?: Partial<DatabaseUse>;
  readonly stage?: Partial<StageResult>;
}

function observed({ parts, busy = 0.5, database: seen = {}, stage: became = {} }: Case): StageObservation {
  return {
    stage: { ...stage, ...became },
    machine: { processors: 2, busy, parts },
    database: { ...database, ...seen },
  };
}

const target = { within: 200, share: 99, errors: 5 };
const quiet = [part('shop-1', 0.2), part('shop-2', 0.2), part('database', 0.1)];
const scan = { statement: 'SELECT * FROM item WHERE name = ?', active: 18, time: 60 };

const CASES: Readonly<Record<string, readonly [what: string, seen: Case][]>> = {
  'redo-log': [['commits wait for the disk', { parts: quiet, database: { active: 20, committing: 15 } }]],
  standby: [['commits wait for the standby', { parts: quiet, database: { active: 20, acknowledging: 15 } }]],
  reads: [
    [
      'the primary computes reads, and gets less CPU than the machine has',
      { parts: [part('shop-1', 0.2), part('database', 0.5, 18)], database: { active: 19, reading: 17 } },
    ],
  ],
  'max-connections': [['the server refuses connections', { parts: quiet, database: { refused: 3 } }]],
  connections: [
    ['all connections are at work', { parts: quiet, database: { active: 19 } }],
    ['all are kept by transactions', { parts: quiet, database: { active: 1, held: 19 } }],
  ],
  'slow-statement': [
    [
      'most connections are at one that takes long',
      { parts: quiet, database: { active: 20, busiest: scan } },
    ],
    [
      'one needs most of the CPUs',
      {
        parts: [part('shop-1', 0.1), part('database', 1.8, 15)],
        busy: 2,
        database: { active: 18, busiest: { ...scan, time: 9 } },
      },
    ],
    [
      'one needs most of the CPUs of a node',
      {
        parts: [part('shop-1', 0.1), part('shop-database-0', 1.8, 15)],
        busy: 2,
        database: { active: 18, busiest: { ...scan, time: 9 } },
      },
    ],
  ],
  'one-processor': [
    [
      'the only instance computes all the time',
      { parts: [part('shop-1', 0.95, 0.05), part('database', 0.1)], busy: 1.3 },
    ],
  ],
  processors: [
    [
      'all instances want more',
      { parts: [part('shop-1', 0.8, 0.2), part('shop-2', 0.8, 0.2), part('database', 0.3)], busy: 2 },
    ],
    ['others have taken them', { parts: [part('shop-1', 0.2, 0.7), part('database', 0.1, 0.3)], busy: 2 }],
  ],
  load: [['the load can make no more', { parts: quiet, stage: { load: { ...stage.load, busiest: 0.95 } } }]],
  errors: [['answers are wrong', { parts: quiet, stage: { errors: 30, failures: { 'GET /: 500': 60 } } }]],
  unknown: [
    ['everything has reserves', { parts: quiet }],
    ['no more fail than may', { parts: quiet, stage: { errors: 2, failures: { 'GET /: 500': 4 } } }],
    ['others are busy, and the application needs little', { parts: quiet, busy: 2 }],
  ],
};

for (const [limit, cases] of Object.entries(CASES))
  for (const [what, seen] of cases)
    test(`${limit}: ${what}`, () => {
      assert.equal(nameLimit([observed(seen)], target).kind, limit);
    });

test('a noisy stage does not change the named limit', () => {
  const waits = observed({ parts: quiet, database: { active: 20, committing: 15 } });
  const disturbed = observed({ parts: quiet });
  assert.equal(nameLimit([waits, disturbed, waits], target).kind, 'redo-log');
});

test('stages that show no limit outvote one that few stages show, but not one that a third of them show', () => {
  const waits = observed({ parts: quiet, database: { active: 20, committing: 15 } });
  const hidden = Array.from({ length: 3 }, () => observed({ parts: quiet }));
  assert.equal(nameLimit([...hidden, waits], target).kind, 'unknown');
  assert.equal(nameLimit([...hidden, ...hidden, waits, waits], target).kind, 'unknown');
  assert.equal(nameLimit([...hidden, waits, waits], target).kind, 'redo-log');
});

test('an unobserved resource is not reported to have headroom', () => {
  assert.match(describeLimit(nameLimit([{ stage }], target)).advice, /had headroom: the load generator\./);
  const all = nameLimit([observed({ parts: quiet })], target);
  assert.match(describeLimit(all).advice, /had headroom: the CPUs, the database, the load generator\./);
});

test('the instances of a service together may use more than the database', () => {
  const parts = [part('shop-1', 0.6, 0.3), part('shop-2', 0.6, 0.3), part('database', 0.7, 0.3)];
  const { advice } = describeLimit(nameLimit([observed({ parts, busy: 2 })], target));
  assert.match(advice, /largest share goes to shop\./);
});
