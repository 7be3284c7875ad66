/** Follows one application on a cluster from installation to removal. Each test continues from the previous one. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { RESOURCE_TYPES } from '@holdfast/kube';
import type { ConfigMap } from '@holdfast/kubernetes/testing';
import { verifyInclusion, type Entry, type InclusionProof, type Receipt } from '@holdfast/ledger/testing';
import { exampleSpec } from '@holdfast/kubernetes/testing/charts/ci-values';
import type { SessionLoad } from '../../../machine/example/session-load.ts';
import { buildImages } from '../../support/cluster.ts';
import { Community } from '../../support/community.ts';
import { DATABASE_POD, query } from '../../support/database-access.ts';
import { DeployedFolder } from '../../support/deployed-folder.ts';
import { migrationsWithMembers } from '../../support/example.ts';
import { APP_CHART_IMAGE, type Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { crew, assertUnharmedIn, everybodyAnswers, startLoad } from '../../support/members.ts';
import { loadUnderTags } from '../../support/more-tags.ts';
import { PodHistory } from '../../support/pod-history.ts';
import { shopFolder } from '../../support/shop-folder.ts';
import { Writer } from '../../support/writer.ts';

/** Each of them asks login and community once in `THINK` ms. */
const MEMBERS = crew(0, 40);
const THINK = 4_000;
/** The timeout of one Helm command on a busy machine. */
const TIMEOUT = '--timeout=360s';
/** How long a change may take to settle, in ms. */
const SETTLED_WITHIN = 240_000;

interface Values {
  readonly services: Record<'login' | 'community', { image: string; health: object; instances: object }>;
  migrations: object;
}

export function helmRelease(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let app: Community;
  let cli: DeployedFolder;
  let load: SessionLoad;

  before(async () => {
    holdfast = await sharedHoldfast.get();
    const { login, community } = await buildImages();
    for (const archive of [login, community]) await loadUnderTags(holdfast.cluster, archive, ['2']);
    app = resources.use(await Community.in(holdfast, 'application', await migrationsWithMembers()));
    cli = new DeployedFolder(holdfast, resources.use(await shopFolder(holdfast.cluster)), app.namespace);
  });

  const values = {
    ...(exampleSpec() as unknown as Values),
    global: { holdfast: { image: APP_CHART_IMAGE } },
  };
  values.migrations = { path: './migrations', configMap: 'migrations-v1' };
  // The tests count instances, so the autoscaler must not react to the CPU use on a slow machine.
  values.services.community.instances = { min: 2, max: 10, memory: '100%' };
  const helm = async (verb: string, ...args: string[]): Promise<string> => {
    const { code, output } = await holdfast.helm(
      'helm4',
      [verb, 'shop', ...args, `--namespace=${app.namespace}`, TIMEOUT],
      ['install', 'upgrade'].includes(verb) ? values : undefined,
    );
    assert.equal(code, 0, `${verb}: ${output}`);
    return output;
  };

  /** Checks that everything has settled, and that no user has noticed anything. */
  const nobodyNoticed = async (): Promise<void> => {
    await app.quiet(SETTLED_WITHIN);
    await everybodyAnswers(load);
    await assertUnharmedIn(app, load);
  };

  it('is installed by Helm, and the test of its chart logs a member in', async () => {
    await helm('install', 'charts/app', '--wait');
    assert.match(await helm('test', '--logs'), /POST \/login\/session/);
    await app.quiet();
    load = await startLoad(await app.url(), MEMBERS, THINK);
    resources.defer(() => load.end());
    await nobodyNoticed();
  });

  it('is released under load: it migrates, and only then starts new instances and stops old ones', async () => {
    using history = await PodHistory.watch(app);
    await app.migrateBy('v2', {
      ...(await migrationsWithMembers()),
      'V8__place.sql': 'ALTER TABLE transfers ADD COLUMN place VARCHAR(50);\n',
    });
    values.migrations = { path: './migrations', configMap: 'migrations-v2' };
    for (const service of ['login', 'community'] as const)
      values.services[service].image = `localhost/community/${service}:2`;
    await helm('upgrade', 'charts/app', '--wait');
    await nobodyNoticed();
    // The chart's own Job waits for all of this, and ends last.
    const jobs = [...history.completed].filter(([name]) => name.includes('-migrate-'));
    const migrated = Math.max(...jobs.map(([, at]) => at));
    for (const service of ['login', 'community']) {
      assert.ok(
        history.of(service, 'started').every(({ at }) => at >= migrated),
        `migrated at ${migrated}, ${history.story()}`,
      );
      assert.equal(history.of(service, 'leaving').length, 2, `two old instances left: ${history.story()}`);
    }
    assert.deepEqual(history.fewest, { login: 2, community: 2 });
  });

  it('is reported by status and explain', async () => {
    assert.match(await cli.stdout('status'), /login .*2 of 2 ready, stateful/);
    assert.match(await cli.stdout('explain', 'alice@example.org'), /community-login-/);
  });

  it('has each payment in its ledger, numbered without a gap', async () => {
    await load.end();
    await using writer = await Writer.start(
      await app.url(),
      'member-290@example.org',
      'member-291@example.org',
    );
    await writer.untilPaid();
    await writer.end();
    await app.until('every payment has its number', SETTLED_WITHIN, async () => {
      const [found] = await query(
        app,
        'SELECT (SELECT COUNT(*) FROM transfers) AS transfers, COUNT(*) AS entries, MAX(seq) AS last FROM holdfast_ledger_entry',
      );
      return (
        Number(found?.['transfers']) > 10 &&
        found?.['transfers'] === found?.['entries'] &&
        found?.['last'] === found?.['entries']
      );
    });
  });

  it('has a ledger that the same commands as on a machine write, read and check', async () => {
    const receipt = JSON.parse(await cli.stdout('ledger', 'append', 'notes', '--key', 'first')) as Receipt;
    const [entry] = (await cli.stdout('ledger', 'tail', 'notes', '--json')).split('\n');
    const { hash, payload } = JSON.parse(entry ?? '') as Entry;
    assert.deepEqual([receipt.seq, hash, payload], [1, receipt.hash, '']);
    const proof = JSON.parse(await cli.stdout('ledger', 'prove', 'transfers', '1')) as InclusionProof;
    const publicKey = await cli.stdout('ledger', 'key', 'transfers');
    verifyInclusion(proof, publicKey);
    assert.match(await cli.stdout('ledger', 'verify', 'transfers'), /whole and unchanged: \d+ entries/);
    const { code, stderr } = await cli.run('ledger', 'prove', 'nothing', '1');
    assert.deepEqual([code, /there is no log nothing yet/.test(stderr)], [2, true], stderr);
  });

  it('is removed by Helm, and its data stays', async () => {
    await helm('uninstall', '--wait');
    const volume = { namespace: app.namespace, name: `data-${DATABASE_POD}` };
    assert.notEqual(await holdfast.client.get(RESOURCE_TYPES.PersistentVolumeClaim, volume), undefined);
    await app.until('no pod is left', SETTLED_WITHIN, async () => (await app.pods()).length === 0);
    const ledger = { namespace: app.namespace, name: 'community-ledger' };
    const checkpoints = await holdfast.client.get<ConfigMap>(RESOURCE_TYPES.ConfigMap, ledger);
    assert.ok(checkpoints?.data?.['transfers'] !== undefined);
  });
}
