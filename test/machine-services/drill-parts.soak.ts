/** What drills do and check, each by itself against the real thing. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { createConnection } from 'mysql2/promise';
import { connectionOptions } from '../../src/database/connection-url.ts';
import { killMigrator } from '../../src/drill/killed-migrator.ts';
import { NumberedWrites } from '../../src/drill/numbered-writes.ts';
import { withoutRoom } from '../../src/drill/passing-faults.ts';
import { eventually } from '../support/haproxy.ts';
import { startMariadb, testAccounts } from '../support/mariadb.ts';
import { program } from '../support/programs.ts';

const JOURNALLESS = fileURLToPath(new URL('../fixtures/journalless-migrator.ts', import.meta.url));
const DEMANDING = fileURLToPath(new URL('../fixtures/demanding-migrator.ts', import.meta.url));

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
    await writes.end();
  });

  it('a full disk concerns one group of processes, and ends by itself', async (t) => {
    const victim = spawn('sleep', ['600'], { detached: true, stdio: 'ignore' });
    t.after(() => victim.kill());
    const group = victim.pid ?? assert.fail();
    const before = largestFile(group);
    const [shell, ...args] = withoutRoom({ group });
    const over = once(spawn(shell, args, { stdio: 'ignore' }), 'exit');
    await eventually('it may write nothing', () => largestFile(group) === '0');
    assert.equal(largestFile(process.pid), before);
    assert.deepEqual(await over, [0, null]);
    assert.equal(largestFile(group), before);
  });
});
