/** An application moves from `holdfast deploy` to an exported chart, with the digests that its pods pulled from a registry. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { before, it } from 'node:test';
import type { Exported } from '@holdfast/kubernetes/testing';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { DeployedFolder } from '../../support/deployed-folder.ts';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { privateRegistry, PULL_SECRET, storeLogin } from './installations.ts';

const NAMESPACE = 'export';
const UPLOADS = ['configmap,secret', '--selector=app.kubernetes.io/name in (migration-files,uploaded-files)'];

const shop = (host: string): string => `name: shop
imagePullSecrets: [{ name: ${PULL_SECRET} }]
services:
  web:
    image: ${host}/login:1
    command: node -e "require('http').createServer((_, r) => r.end(require('fs').readFileSync('/etc/motd'))).listen(8080)"
    files: { /etc/motd: { file: ./motd } }
    instances: { min: 1 }
    stop: 1s
router: { instances: 1 }
database: { topology: single }
migrations: { path: ./migrations }
`;

export function exportedChart(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let app: DeployedFolder;
  before(async () => {
    holdfast = await sharedHoldfast.get();
    const registry = await privateRegistry.get();
    resources.use(await holdfast.namespace(NAMESPACE));
    await storeLogin(holdfast, registry, NAMESPACE);
    const folder = await AppFolder.create(shop(registry.host), {
      files: { motd: 'first', 'migrations/V1__a.sql': 'CREATE TABLE a (id INT PRIMARY KEY); -- {{ é }}\r\n' },
      env: { KUBECONFIG: holdfast.cluster.kubeconfig },
    });
    app = new DeployedFolder(holdfast, resources.use(folder), NAMESPACE);
    await app.must('deploy');
  });

  const exportAndInstall = async (...flags: string[]): Promise<Exported> => {
    const { code, stdout, stderr } = await app.run('export', 'chart', '--json');
    const pulled = await app.select(['pods'], '.items[*].status.containerStatuses[*].imageID');
    assert.equal(code, 0, `${stderr}${pulled.join('\n')}`);
    const chart = join(app.folder.path, 'chart');
    const args = ['upgrade', '--install', 'shop', chart, `--namespace=${NAMESPACE}`, '--timeout=120s'];
    const installed = await holdfast.helm('helm4', [...args, ...flags]);
    assert.equal(installed.code, 0, installed.output + (await app.kubectl('get', 'app,pods', '-o', 'wide')));
    return JSON.parse(stdout) as Exported;
  };
  const page = async (): Promise<string> => (await fetch(await app.url('shop'))).text();

  it('takes over the deployed App, with its images pinned', async () => {
    const { images } = await exportAndInstall('--take-ownership', '--force-conflicts');
    assert.match(images['global.holdfast.image'] ?? '', /\/holdfast:1@sha256:[0-9a-f]{64}$/);
    assert.match(images['services.web.image'] ?? '', /\/login:1@sha256:[0-9a-f]{64}$/);
    assert.deepEqual(await app.select(['app', 'shop'], '.spec.services.web.image'), [
      images['services.web.image'],
    ]);
    assert.equal(await page(), 'first');
  });

  it('releases a changed file and a new migration, and keeps the old uploads for a rollback', async () => {
    await app.folder.write('motd', 'second');
    await app.folder.write('migrations/V2__b.sql', 'CREATE TABLE b (id INT PRIMARY KEY);\n');
    await exportAndInstall('--force-conflicts');
    assert.equal(await page(), 'second');
    assert.equal((await app.status('shop'))?.migrations.applied, 2);
    assert.equal((await app.select(UPLOADS, '.items[*].metadata.name')).length, 4);
  });
}
