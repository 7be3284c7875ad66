/** Canary releases through `deploy`, with two routers. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import {
  canaryDrill,
  failedSmokeTest,
  fileOf,
  goodRelease,
  abortedRelease,
  exits,
  type Site,
} from '../../../machine/canary/releases.ts';
import { serverCode } from '../../../machine/canary/visitors.ts';
import { DeployedFolder } from '../../support/deployed-folder.ts';
import { sharedHoldfast } from '../../support/journey.ts';

const PROCESS = {
  image: 'localhost/notes:1',
  command: 'node /srv/server.cjs',
  files: { '/srv/server.cjs': { file: 'server.cjs' } },
};

export function canary(resources: AsyncDisposableStack): void {
  let site: Site;
  let deployed: DeployedFolder;

  before(async () => {
    const holdfast = await sharedHoldfast.get();
    deployed = resources.use(
      await DeployedFolder.create(holdfast, 'canary', fileOf({ version: '1' }, PROCESS, {}), {
        'server.cjs': await serverCode(),
      }),
    );
    const { folder, namespace } = deployed;
    await deployed.must('deploy');
    const run: Site['run'] = (...words) =>
      folder.run([...words, '--context', '.', '--namespace', namespace], 600_000);
    site = {
      run,
      url: await deployed.url('shop'),
      release: (change) =>
        folder.write('holdfast.yaml', fileOf(change, PROCESS, {})).then(() => run('deploy')),
      status: () => deployed.status('shop'),
      killController: () =>
        holdfast.cluster.kubectl([
          'delete',
          'pods',
          '--all-namespaces',
          '--selector',
          'app.kubernetes.io/component=controller',
        ]),
    };
  });

  it('a version that fails its smoke test reaches nobody', async () => {
    await failedSmokeTest(site, '/notes/smoke');
  });

  it('rollout abort brings the sessions back', () => abortedRelease(site, '1'));

  it('a good version moves every user once, and leaves no second Deployment', async () => {
    await goodRelease(site);
    assert.deepEqual(await deployed.select(['deployments'], '.items[*].metadata.name'), [
      'shop-front',
      'shop-notes',
      'shop-router',
    ]);
  });

  it('drill bad-canary passes', async (t) => t.diagnostic(await canaryDrill(site, '2')));

  it('a rollback takes no steps', async () => {
    await exits(0, site.release({ version: '3' }));
    assert.doesNotMatch(await exits(0, site.run('rollback')), /canary at/);
    assert.deepEqual(await (await fetch(`${site.url}visit`)).json(), { version: '2' });
  });
}
