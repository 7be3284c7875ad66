/** Runs the recipe's file, and does planned work on it while users log in. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { before, it, type TestContext } from 'node:test';
import { parseDocument } from 'yaml';
import { applicationImage } from '@holdfast/init/testing/application-images';
import { until } from '@holdfast/testing/until';
import { DeployedFolder } from '../../support/deployed-folder.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { Browsers, REALM } from './browsers.ts';

const VERSIONS = { first: '26.5.5', patch: '26.5.6', minor: '26.7.3' };
const RECIPE = readFileSync(new URL('../../../../docs/recipes/keycloak.md', import.meta.url), 'utf8');
/** A timeout for Keycloak's starts on a busy machine, in ms. */
const WITHIN = 900_000;

function fileOf(version: string): string {
  const file = parseDocument(/```yaml\n(.*?)```/s.exec(RECIPE)?.[1] ?? '');
  const login = ['services', 'login'];
  file.setIn([...login, 'image'], `localhost/applications/keycloak:${version}`);
  file.addIn([...login, 'args'], '--import-realm');
  file.setIn([...login, 'files'], { '/opt/keycloak/data/import/shop-realm.json': { file: 'realm.json' } });
  file.deleteIn([...login, 'env', 'KC_HOSTNAME']);
  file.setIn([...login, 'env', 'KC_HOSTNAME_STRICT'], { value: 'false' });
  return file.toString();
}

export function plannedWork(resources: AsyncDisposableStack): void {
  let deployed: DeployedFolder;
  let url: string;

  before(async () => {
    const images = [];
    for (const version of Object.values(VERSIONS)) images.push(await applicationImage('keycloak', version));
    const holdfast = await sharedHoldfast.get();
    await holdfast.cluster.load(images);
    const files = { 'realm.json': JSON.stringify(REALM) };
    deployed = resources.use(await DeployedFolder.create(holdfast, 'portal', fileOf(VERSIONS.first), files));
    await run('deploy');
    await deployed.untilHealthy('database');
    url = await deployed.url('portal');
  });

  async function run(...words: string[]): Promise<string> {
    const { code, stdout, stderr } = await deployed.folder.run(
      [...words, '--context', '.', '--namespace', 'portal'],
      WITHIN,
    );
    assert.equal(code, 0, stdout + stderr);
    return stdout + stderr;
  }

  const untilInstances = (count: number): Promise<void> =>
    until(`${count} instances are ready, and no other is left`, WITHIN, async () => {
      const { state, services = [] } = (await deployed.status('portal')) ?? {};
      const states = services[0]?.instances.map((instance) => instance.state) ?? [];
      return state === 'ready' && states.length === count && states.every((one) => one === 'ready');
    });

  /** @returns the number of maintenance pages */
  async function whileUsersLogIn(t: TestContext, work: () => Promise<unknown>): Promise<number> {
    await using browsers = new Browsers(url);
    await browsers.untilServed();
    await work();
    await browsers.untilServed();
    await browsers.end();
    t.diagnostic(
      `${browsers.requests} requests, ${browsers.problems.length} problems, ${browsers.maintenancePages} maintenance pages`,
    );
    assert.deepEqual(browsers.problems, []);
    return browsers.maintenancePages;
  }

  function goesUnnoticed(what: string, work: () => Promise<unknown>): void {
    it(`${what} fails no request, and logs nobody out`, async (t) =>
      assert.equal(await whileUsersLogIn(t, work), 0));
  }

  async function release(version: string, ...flags: string[]): Promise<void> {
    await deployed.folder.write('holdfast.yaml', fileOf(version));
    await run('deploy', ...flags);
    await untilInstances(2);
  }

  goesUnnoticed('scaling up and down', async () => {
    for (const count of [3, 2]) {
      await run('scale', `login=${count}`);
      await untilInstances(count);
    }
  });

  goesUnnoticed('a patch release', () => release(VERSIONS.patch));

  goesUnnoticed('a drain of a node with an instance', async () => {
    const { cluster } = deployed.holdfast;
    const [node = ''] = await deployed.select(
      ['pods', '-l', 'holdfast.dev/service=login'],
      '.items[*].spec.nodeName',
    );
    try {
      await cluster.kubectl(['drain', node, '--ignore-daemonsets', '--delete-emptydir-data']);
    } finally {
      await cluster.kubectl(['uncordon', node]);
    }
    await untilInstances(2);
    await deployed.untilHealthy('database');
  });

  goesUnnoticed('a switchover', () => run('database', 'switchover'));

  it('an upgrade with --recreate logs nobody out, and gives only successes and the maintenance page', async (t) => {
    assert.ok((await whileUsersLogIn(t, () => release(VERSIONS.minor, '--recreate'))) > 0);
  });
}
