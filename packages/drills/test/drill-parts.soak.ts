/** Tests each fault and check of the drills by itself, against real servers. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { createConnection } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { drillsOn } from '../src/drill/drills.ts';
import { killMigrator } from '../src/drill/killed-migrator.ts';
import { NumberedWrites } from '../src/drill/numbered-writes.ts';
import { fullDisk } from '../src/drill/faults/temporary-faults.ts';
import { runDrill } from '../src/drill/timeline.ts';
import type { RequestRecord } from '../src/load/request-record.ts';
import { Interrupted } from '../src/load/interrupted.ts';
import { eventually } from '@holdfast/router/testing/haproxy';
import { startMariadb, testAccounts } from '@holdfast/mariadb-ha/testing/mariadb';
import { program } from '@holdfast/testing/programs';

const JOURNALLESS = fileURLToPath(new URL('../../testing/fixtures/journalless-migrator.ts', import.meta.url));
const DEMANDING = fileURLToPath(new URL('../../testing/fixtures/demanding-migrator.ts', import.meta.url));

const largestFile = (pid: number): string | undefined =>
  /^Max file size +(\w+)/m.exec(readFileSync(`/proc/${pid}/limits`, 'utf8'))?.[1];

describe('parts of drills', { concurrency: true }, () => {
  it('a migrator that is killed applies each statement once; one without a journal, or that locks the old version out, is caught', async (t) => {
    const server = await startMariadb();
    t.after(() => server.close());
    const scene = {
      url: server.urlOf(testAccounts.migrator),
      searchPath: process.env['PATH'] ?? '',
      signal: t.signal,
    };
    const { kills, wrong } = await killMigrator({ ...scene, program });
    assert.deepEqual([kills > 0, wrong], [true, []]);
    const careless = await killMigrator({ ...scene, program: JOURNALLESS });
    assert.match(careless.wrong.join(), /applied more than once/);
    const demanding = await killMigrator({ ...scene, program: DEMANDING });
    assert.match(demanding.wrong.join(), /the old version was refused: .*default value/);
  });

  it('a database that has lost an acknowledged write is caught', async (t) => {
    const server = await startMariadb();
    t.after(() => server.close());
    const url = server.urlOf(testAccounts.migrator);
    const writes = new NumberedWrites(url);
    await writes.start();
    await eventually('some are acknowledged', () => writes.count > 3);
    await using sql = await createConnection(connectionOptions(url));
    await sql.query('DELETE FROM holdfast_drill.written WHERE number = 2');
    assert.deepEqual(await writes.lost(), [2]);
    await sql.query('DROP DATABASE holdfast_drill');
    assert.equal((await writes.lost()).length, writes.count, 'with the table all are lost');
    await writes.end();
  });

  it('a database that stays down is given up on Ctrl-C or at the timeout', async (t) => {
    const server = await startMariadb();
    t.after(() => server.close());
    const url = server.urlOf(testAccounts.migrator);
    const patient = new NumberedWrites(url, 2 ** 30);
    const hasty = new NumberedWrites(url, 1);
    await patient.start();
    await server.close();
    const user = new AbortController();
    const lost = patient.lost(user.signal);
    user.abort();
    await assert.rejects(lost, Interrupted);
    await assert.rejects(patient.end(user.signal));
    await assert.rejects(hasty.lost(), /the database does not respond to the drill/);
  });

  it('a full disk affects one process group, and ends by itself', async (t) => {
    const victim = spawn('sleep', ['600'], { detached: true, stdio: 'ignore' });
    t.after(() => victim.kill());
    const group = victim.pid ?? assert.fail();
    const before = largestFile(group);
    const [shell, ...args] = fullDisk({ group });
    const over = once(spawn(shell, args, { stdio: 'ignore' }), 'exit');
    await eventually('it may write nothing', () => largestFile(group) === '0');
    assert.equal(largestFile(process.pid), before);
    assert.deepEqual(await over, [0, null]);
    assert.equal(largestFile(group), before);
  });
});

const order: RequestRecord = {
  user: 1,
  step: 'POST /order',
  due: 0,
  sent: 0,
  answered: 1,
  repeated: 0,
  status: 303,
  losesCookie: false,
};

it('the fault waits until each step has been taken, so that its usual redirect is no lost session', async (t) => {
  const [drill = assert.fail()] = drillsOn('machine');
  const histories = [[], [order], [order]];
  const nothing = (): Promise<undefined> => Promise.resolve(undefined);
  const { requests, lostSessions } = await runDrill({
    drill,
    load: {
      goOn: () => Promise.resolve(histories.shift() ?? []),
      enough: () => undefined,
      now: () => Promise.resolve(0),
    },
    users: 1,
    steps: [order.step],
    calm: 0,
    harm: nothing,
    recovery: nothing,
    progress: () => undefined,
    signal: t.signal,
  });
  assert.deepEqual([requests, lostSessions], [2, []]);
});
