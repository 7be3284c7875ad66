/** The size of the gcache and the timeouts of the group membership, on real Galera servers. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdtempDisposable, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { test } from 'node:test';
import { requireProgram } from '@holdfast/base/processes';
import { evictionTimeout, evsTimeouts } from '../src/galera/options.ts';
import { asMigrator, begin } from './by-topology.ts';
import { connected } from './connected.ts';
import { ReplicatedDatabase } from './replicated.ts';
import { SmallDisk } from './small-disk.ts';
import { until } from '@holdfast/testing/command';

const { PATH = '' } = process.env;

/**
 * Delays the end of `--prepare` for as long as a file exists, to simulate a large database. A clone that a schema change
 * has aborted fails there, and must not count as taken.
 */
const slowBackup = (marker: string): string => `#!/bin/sh
real='${requireProgram('mariadb-backup', PATH)}'
[ "$1" = --prepare ] || exec "$real" "$@"
"$real" "$@" || exit
touch '${marker}'
while [ -e '${marker}' ]; do sleep 0.05; done
`;

/** Writes 100 MB between the end of a member's clone and its start, and returns what the member does next. */
async function afterCloneUnderWrites(volumeSize: string): Promise<'joins' | 'clones again'> {
  await using stack = new AsyncDisposableStack();
  const programs = stack.use(await mkdtempDisposable(join(tmpdir(), 'programs-'))).path;
  const marker = join(programs, 'prepares');
  await writeFile(join(programs, 'mariadb-backup'), slowBackup(marker), { mode: 0o700 });
  const envOf = (id: string) => ({ PATH: id === 'db-3' ? programs + delimiter + PATH : PATH });
  const database = stack.use(await ReplicatedDatabase.create(3, { isGalera: true, envOf }));
  for (const { id } of database.members) stack.use(await SmallDisk.at(join(database.folder, id), volumeSize));
  await begin(database);
  await asMigrator(database, async (migrator) => {
    await migrator.query('CREATE TABLE IF NOT EXISTS blobs (id INT PRIMARY KEY, content LONGBLOB)');
  });
  const { blocks } = await stat(join(database.folder, 'db-1', 'data', 'galera.cache'));
  assert.ok(blocks * 512 < 70_000_000, 'a new cache takes no more space than the smallest one');

  await until(
    () => `the clone is taken: ${database.logs()}`,
    () => existsSync(marker),
  );
  await asMigrator(database, async (migrator) => {
    // Each write-set has the row before and after the change.
    for (let n = 0; n < 200; n += 1)
      await migrator.query(`REPLACE INTO blobs VALUES (1, REPEAT(CHAR(${65 + (n % 2)}), 250000))`);
  });
  await rm(marker);
  await until(
    () => `it joins or clones again: ${database.logs()}`,
    async () => existsSync(marker) || (await database.stateOf('db-3'))?.applies === true,
  );
  const next = existsSync(marker) ? 'clones again' : 'joins';
  await rm(marker, { force: true });
  return next;
}

test('on a volume of the default size a member joins after a clone under heavy writes', async () => {
  assert.equal(await afterCloneUnderWrites('10g'), 'joins');
});

test('with the smallest gcache the same writes make it clone again', async () => {
  assert.equal(await afterCloneUnderWrites('1200m'), 'clones again');
});

test('running servers take longer and shorter timeouts, and stay in the cluster', async () => {
  await using database = await ReplicatedDatabase.create(3, { isGalera: true });
  await begin(database);
  await database.complete();
  const servers = (): number[] => database.members.map(({ id }) => database.serverOf(id));
  const before = servers();
  for (const { id } of database.members) {
    const admin = await connected(database, id, 'holdfast');
    for (const [timeout, suspect] of [
      [60_000, 'PT30S'],
      [2_500, 'PT1.25S'],
      [2_000, 'PT1S'],
    ] as const) {
      await admin.query('SET GLOBAL wsrep_provider_options = ?', [evsTimeouts(timeout)]);
      const [options] = await admin.query('SELECT @@wsrep_provider_options');
      assert.ok(
        JSON.stringify(options).includes(`evs.suspect_timeout = ${suspect};`),
        JSON.stringify(options),
      );
    }
    admin.destroy();
  }
  await database.complete();
  assert.deepEqual(servers(), before);
});

test('two servers keep quorum without a frozen third, although only one of them is overloaded', async () => {
  await using database = await ReplicatedDatabase.create(3, { isGalera: true });
  await begin(database);
  await database.complete();
  const lease = await database.healthy();
  const survivors = database.members.map(({ id }) => id).filter((id) => id !== lease.primary);
  const admin = await connected(database, survivors.find((id) => id !== lease.standby?.id) ?? '', 'holdfast');
  await admin.query('SET GLOBAL wsrep_provider_options = ?', [evsTimeouts(evictionTimeout(32_000, lease))]);
  admin.destroy();
  const outputs = (): string[] => survivors.map((id) => database.agents.get(id)?.output() ?? '');
  const before = outputs();
  process.kill(database.serverOf(lease.primary ?? ''), 'SIGSTOP');
  await database.changed(lease.epoch);
  for (const [n, output] of outputs().entries())
    assert.doesNotMatch(output.slice(before[n]?.length), /NON_PRIM/);
});
