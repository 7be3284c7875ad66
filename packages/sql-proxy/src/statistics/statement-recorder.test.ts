import assert from 'node:assert/strict';
import { test } from 'node:test';
import { randomFrom } from '@holdfast/testing/random';
import { command, COMMAND } from '../protocol/packets.ts';
import { CommandReader } from '../read-command.ts';
import type { SessionView } from '../session-host.ts';
import { SessionState } from '../state/session-state.ts';
import { explainable } from './examine-statement.ts';
import { labelledUser, withoutLabel } from './instance-label.ts';
import { MOST_SHAPES, StatementRecorder } from './statement-recorder.ts';
import type { ReportedStatement } from './query-figures.ts';

function recording() {
  const random = randomFrom(1);
  const session = { login: { user: 'holdfast-service-web' }, state: new SessionState() } as SessionView;
  const world = { now: 0, examined: 0, reported: [] as ReportedStatement[] };
  const recorder = new StatementRecorder({
    version: 'a',
    examine: () => Promise.resolve({ plan: [], rows: ++world.examined, isEstimated: false }),
    report: (_, { statements }) => {
      world.reported = [...statements];
    },
    clock: () => world.now,
    random: () => random.next(),
  });
  const run = (sql: string, ms: number): void => {
    world.now += ms;
    recorder.record(
      session,
      new CommandReader().read(command(COMMAND.query, sql), session.state),
      world.now - ms,
      false,
    );
  };
  return { world, run, flush: () => Promise.resolve().then(() => recorder.flush()) };
}

test('at a high rate a sample gives the right sums, and misses no slow statement', async () => {
  const { world, run, flush } = recording();
  for (let count = 0; count < 100_000; count++) {
    run(`SELECT ${count} FROM quick`, 0.1);
    if (count % 10 === 0) run('SELECT 1 FROM medium', 1);
    if (count % 20_000 === 0) run('SELECT 1 FROM slow', 100);
  }
  await flush();
  const [quick, medium, slow] = world.reported.map(({ count }) => count);
  assert.ok(
    Math.abs(Number(quick) / 100_000 - 1) < 0.05 && Math.abs(Number(medium) / 10_000 - 1) < 0.05,
    `${quick} ${medium}`,
  );
  assert.equal(slow, 5);
});

test('a statement is examined once, and again when it has become slower', async () => {
  const { world, run, flush } = recording();
  const examinations = [];
  for (const ms of [300, 310, 290, 900, 900, 910]) {
    run('SELECT a FROM t', ms);
    await flush();
    examinations.push(world.examined);
  }
  assert.deepEqual(examinations, [1, 1, 1, 1, 2, 2]);
});

test('endless shapes take bounded memory, and still count', async () => {
  const { world, run, flush } = recording();
  for (let count = 0; count < 3 * MOST_SHAPES; count++) run(`SELECT a FROM t${count}`, 1);
  await flush();
  assert.deepEqual([world.reported.length, world.reported.at(-1)?.count], [MOST_SHAPES + 1, 2 * MOST_SHAPES]);
});

test('nothing is explained that could lock, wait or change anything', () => {
  assert.equal(
    explainable("SELECT a FROM t WHERE b = 'for update; ' FOR UPDATE SKIP LOCKED", true)?.sql,
    "SELECT a FROM t WHERE b = 'for update; ' ",
  );
  assert.equal(explainable('UPDATE t SET a = 1, b = 2 WHERE c IN (1, 2)', true)?.isRead, false);
  for (const sql of [
    'SELECT a FROM t; DELETE FROM t',
    'SELECT (SELECT a FROM u FOR UPDATE) FROM t',
    'SELECT NEXT VALUE FOR s FROM t',
    'SELECT SLEEP(1) FROM t',
    'UPDATE t, u SET t.a = u.a',
    'UPDATE t JOIN u ON u.id = 1 SET t.a = 1',
    'DELETE FROM t WHERE a = (SELECT a FROM u WHERE id = 1)',
    'INSERT INTO t SELECT * FROM u',
    'CALL p()',
  ])
    assert.equal(explainable(sql, true), undefined, sql);
});

test('a label gives back the account, the service and the version', () => {
  assert.deepEqual(withoutLabel(labelledUser('holdfast-migrator', 'web-2-12', 'a1b2c3d4e5')), {
    user: 'holdfast-migrator',
    label: { service: 'web-2', instance: 'web-2-12', version: 'a1b2c3d4' },
  });
  assert.deepEqual(withoutLabel('holdfast-service-web'), { user: 'holdfast-service-web' });
});
