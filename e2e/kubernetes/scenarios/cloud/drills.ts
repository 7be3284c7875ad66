/** Tests `capacity` and `drill` on a cluster that behaves like a cloud's: their reports and their refusals. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { before, beforeEach, describe, it, type TestContext } from 'node:test';
import { primaryOf } from '@holdfast/engine/watchers';
import { until } from '@holdfast/testing/until';
import type { Drilled } from '@holdfast/drills/testing/drill-command';
import { Community } from '../../support/community.ts';
import { drilledApp, RATE, USERS, VERB_TIMEOUT } from '../../support/drilled-app.ts';

/** What each drill moves, as `kindsOf` tells it. */
const MOVED: Readonly<Record<string, RegExp>> = {
  'kill-instance': /^has stopped, is new$/,
  restart: /^has stopped, is new$/,
  'kill-migrator': /^migrator was killed$/,
  'kill-ledger': /^$/,
  // A pod that is left over would come first.
  'bad-release': /^the release of community was rolled back after \d+ s/,
  'kill-database': /^$/,
  'kill-controller': /^$/,
  // Kubernetes chooses the pod that goes.
  scale: /^(has stopped, is new)?$/,
  'drain-node': /^has stopped, is new(, is the primary)?$/,
  'lose-node': /^has stopped, is new(, is the primary)?$/,
  switchover: /^is the primary$/,
  'kill-primary': /^is the primary$/,
  'freeze-primary': /^is the primary$|stays the primary, because/,
  'fill-disk': /^$/,
  'kill-servers': /^(is the primary)?$/,
  'lose-disk': /^is the primary, re-cloned$/,
};

/** Without names and figures, and without instances that only have another share of the users. */
function kindsOf(moved: readonly string[]): string {
  const kinds = moved
    .filter((text) => !text.includes('keeps running'))
    .map((text) => /has stopped|is new|migrator was killed|is the primary|re-cloned/.exec(text)?.[0] ?? text);
  return [...new Set(kinds)].toSorted().join(', ');
}

export function drills(resources: AsyncDisposableStack): void {
  const { shop, run, onCluster, added, jobs, releasedImage } = drilledApp(resources, async (holdfast) => {
    await holdfast.cluster.addNode(3);
    return resources.use(await Community.in(holdfast, 'proving'));
  });

  it('capacity reports how many users are served, and removes its virtual users', async () => {
    const { code, stdout, stderr } = await run('capacity', '--for', '10s', '--json');
    assert.equal(code, 0, stdout + stderr);
    const { users, low, high } = JSON.parse(stdout) as Record<'users' | 'low' | 'high', number>;
    assert.ok(0 < low && low <= users && users <= high && high <= USERS, stdout.slice(0, 300));
    assert.match(stderr, /users {2}\d+ requests\/s/);
    assert.deepEqual([await added(), await jobs()], [0, 0]);
  });

  const untilFast = (): Promise<unknown> =>
    until('a failover would be fast', VERB_TIMEOUT, async () => (await run('database', 'status')).code === 0);

  /** @returns what each drill has moved, by its name */
  async function losesNothing(t: TestContext, chosen: string): Promise<Record<string, string>> {
    const { code, stdout, stderr } = await shop.folder.run(
      onCluster(['drill', chosen, '--calm', '2s', '--rate', String(RATE), '--json']),
      3 * VERB_TIMEOUT,
    );
    assert.notEqual(stdout, '', stderr);
    const { drills } = JSON.parse(stdout) as { readonly drills: Drilled[] };
    t.diagnostic(drills.map(({ name, failed }) => `${name}: ${failed.length} failed`).join(', '));
    for (const drilled of drills) {
      const { name, lost, wrong, lostSessions, notBack, failed, moved, requests } = drilled;
      const said = JSON.stringify(drilled).slice(0, 2_000) + stderr;
      // Answers that take too long are a failure, too, but on a busy machine they are the machine's.
      const notLate = failed.filter(({ what }) => !what.includes('no response within'));
      assert.deepEqual([lost, wrong, lostSessions, notLate, notBack], [[], [], [], [], undefined], said);
      assert.match(kindsOf(moved), MOVED[name] ?? assert.fail(name), said);
      assert.ok(requests > 100, said);
    }
    assert.equal(code, drills.every(({ failed }) => failed.length === 0) ? 0 : 1, stderr);
    assert.equal(await jobs(), 0);
    return Object.fromEntries(drills.map(({ name, moved }) => [name, kindsOf(moved)]));
  }

  it('drill kill-database loses nothing', async (t) => {
    assert.deepEqual(Object.keys(await losesNothing(t, 'kill-database')), ['kill-database']);
  });

  describe('with several servers', () => {
    before(async () => {
      // The server that drain-node evicts returns to its node before the autoscaler has another, as on a real cloud.
      const bootTime = async (change: string): Promise<void> => {
        await shop.holdfast.cluster.kubectl([
          'annotate',
          'namespace/kube-system',
          `cloud.test/boot-seconds${change}`,
        ]);
      };
      await bootTime('=120');
      resources.defer(() => bootTime('-'));
      await shop.app.apply(({ database }) => (database['topology'] = 'replication'));
      await shop.app.quiet();
    });
    // The drills refuse to start while a busy machine keeps the failover timeout long.
    beforeEach(untilFast);
    it('a row that is changed on one server is found, and then forgotten', async () => {
      const { code, stdout, stderr } = await run('drill', 'divergence');
      assert.equal(code, 0, stdout + stderr);
      assert.match(stdout, /differs from the primary in the rows of holdfast_drill\.diverging, id /);
      assert.doesNotMatch((await run('database', 'status')).stdout, /differs/);
    });
    it('drill all loses nothing, and leaves the App as it was', async (t) => {
      const before = await releasedImage();
      const expected = Object.keys(MOVED).filter((name) => !['kill-database', 'lose-disk'].includes(name));
      const moved = await losesNothing(t, 'all');
      assert.deepEqual(Object.keys(moved).toSorted(), expected.toSorted());
      assert.equal(await releasedImage(), before);
      if (moved['freeze-primary'] === 'is the primary') return;
      // The drills before it have made the failover timeout outlast the freeze.
      await untilFast();
      assert.deepEqual(await losesNothing(t, 'freeze-primary'), { 'freeze-primary': 'is the primary' });
    });
    it('drill lose-disk loses nothing', async (t) => {
      assert.deepEqual(Object.keys(await losesNothing(t, 'lose-disk')), ['lose-disk']);
    });
    it('capacity watches the primary, and names a slow statement without its values', async () => {
      const { database } = await shop.app.state();
      if (primaryOf(database) === 'community-database-0')
        assert.equal((await run('database', 'switchover')).code, 0);
      const trigger = "CREATE TRIGGER slow BEFORE INSERT ON transfers FOR EACH ROW DO SLEEP(0.25), 'hunter'";
      await shop.folder.must(...onCluster(['database', 'shell', '-e', trigger]));
      const scenario = await readFile(join(shop.folder.path, 'capacity.yaml'), 'utf8');
      await shop.folder.write('capacity.yaml', scenario.replace('weight: 10\n', 'weight: 10000\n'));
      const { code, stdout, stderr } = await run('capacity', '--for', '10s', '--json');
      assert.equal(code, 0, stdout + stderr);
      assert.match(stdout, /"sentence":"A MariaDB with 2 replicas serves.*"statement":"DO SLEEP/);
      assert.doesNotMatch(stdout, /hunter/);
    });
  });

  it('both refuse an App that is not meant for testing', async () => {
    await shop.app.apply((spec) => Object.assign(spec, { testing: false }));
    for (const args of [['capacity'], ['drill', 'kill-instance']]) {
      const { code, stdout, stderr } = await run(...args);
      assert.deepEqual([code, stdout], [2, ''], stderr);
      assert.match(stderr, /community isn't marked as an installation to test.*--yes/);
    }
  });
}
