/** What images bring to a cluster: a service's image fills its new volumes, and the database's has two MariaDB series. */
import assert from 'node:assert/strict';
import { chown, copyFile, mkdir, mkdtempDisposable, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { clusterFolder, runScript } from '../../test/cluster/run-script.ts';
import { DeployedFolder } from './support/deployed-folder.ts';
import { startHoldfast, type Holdfast } from './support/holdfast.ts';

const IMAGE = 'localhost/owned';

/** Its server starts as root and continues as www-data, who owns the folders. Only the tag `shell` has /bin/sh. */
async function loadImage({ cluster }: Holdfast): Promise<void> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'image-'));
  const root = join(folder.path, 'root');
  for (const name of ['bin', 'etc', 'uploads', 'own']) await mkdir(join(root, name), { recursive: true });
  await copyFile('/bin/busybox', join(root, 'busybox'));
  await writeFile(join(root, 'etc/passwd'), 'root:x:0:0::/:\nwww-data:x:33:33::/:\n');
  await writeFile(join(root, 'etc/group'), 'root:x:0:\nwww-data:x:33:\n');
  for (const name of ['uploads', 'own']) {
    await writeFile(join(root, name, 'index.html'), name);
    for (const path of [name, `${name}/index.html`]) await chown(join(root, path), 33, 33);
  }
  const config = JSON.stringify({
    Cmd: ['/busybox', 'httpd', '-f', '-p', '8080', '-u', '33:33', '-h', '/uploads'],
  });
  const pack = async (tag: string): Promise<string> => {
    const archive = join(folder.path, `${tag}.tar`);
    await runScript(join(clusterFolder, 'mkimage'), [`${IMAGE}:${tag}`, archive, config, root], {
      env: process.env,
      timeoutMs: 60_000,
    });
    return archive;
  };
  const bare = await pack('bare');
  await symlink('/busybox', join(root, 'bin/sh'));
  await cluster.load([bare, await pack('shell')]);
}

const SERVICES = `name: blog
services:
  web:
    image: ${IMAGE}:shell
    port: 8080
    health: { ready: /index.html }
    runAsRoot: true
    instances: { min: 2 }
    stop: 1s
    volumes: { uploads: { path: /uploads, size: 1Gi } }
  other:
    image: ${IMAGE}:bare
    port: 8080
    health: { ready: /index.html }
    user: 1000
    args: [/busybox, httpd, -f, -p, '8080', -h, /own]
    instances: { min: 1, max: 1 }
    stop: 1s
    volumes:
      uploads: { path: /uploads, size: 1Gi }
      own: { path: /own, size: 1Gi, perInstance: true }
jobs:
  read: { service: web, schedule: '0 0 1 1 *', command: /busybox cat /uploads/new }
routes: { /: web, /other: other }
router: { instances: 1 }
`;

const DATABASE = `name: shop
services:
  web: { image: localhost/notes:1, instances: { min: 1, max: 1 }, stop: 1s }
router: { instances: 1 }
backup: { to: ./backups }
database: { topology: single, memory: 32Mi, upgradeTo: '10.11' }
`;

describe('images on a cluster', { concurrency: 2 }, () => {
  let holdfast: Holdfast;
  before(async () => void (holdfast = await startHoldfast()));
  after(() => holdfast?.[Symbol.asyncDispose]());

  it('start a volume with their files and owner, and share it on one node if they must', async () => {
    await loadImage(holdfast);
    await using blog = await DeployedFolder.create(holdfast, 'new-volumes', SERVICES);
    await blog.kubectl(
      'label',
      '--overwrite',
      'namespace/new-volumes',
      'pod-security.kubernetes.io/enforce=baseline',
    );
    // The cluster's class can share, so a claim of the user's own stands in for one that cannot.
    await blog.apply({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: 'blog-volume-uploads', labels: { 'holdfast.dev/app': 'blog' } },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
    });
    assert.match(await blog.must('deploy'), /warning: .*(web and other|other and web) run on one node/);
    const inWeb = (...args: string[]): Promise<string> =>
      blog.kubectl('exec', 'deployment/blog-web', '-c', 'web', '--', '/busybox', ...args);
    await inWeb(
      'start-stop-daemon',
      '-S',
      '-c',
      'www-data',
      '-n',
      'none',
      '-a',
      '/busybox',
      '--',
      'cp',
      '/uploads/index.html',
      '/uploads/new',
    );
    assert.equal((await inWeb('stat', '-c', '%u', '/uploads', '/uploads/new')).trim(), '33\n33');
    assert.equal(
      (
        await blog.kubectl('exec', 'blog-other-1', '-c', 'other', '--', '/busybox', 'cat', '/own/index.html')
      ).trim(),
      'own',
    );

    await blog.folder.edit('runAsRoot: true', 'runAsRoot: true\n    env: { RELEASE: { value: two } }');
    await blog.must('deploy');
    await blog.must('job', 'run', 'read');
    assert.equal((await inWeb('ls', '-A', '/uploads')).trim(), 'index.html\nnew');
    const nodes = await blog.select(['pods', '-l', 'holdfast.dev/one-node'], '.items[*].spec.nodeName');
    assert.deepEqual([nodes.length >= 4, new Set(nodes).size], [true, 1]);
  });

  it('keep a database on 10.11, also in a recovery, until its file asks for 11.8', async () => {
    await using shop = await DeployedFolder.create(holdfast, 'series', DATABASE);
    const sql = async (text: string): Promise<string | undefined> =>
      (await shop.stdout('database', 'shell', '-e', text)).split('\n')[1];
    const state = (): Promise<string | undefined> =>
      sql("SELECT CONCAT(SUBSTRING_INDEX(VERSION(), '.', 2), ' ', id) FROM orders");
    await shop.must('deploy');
    await sql('CREATE TABLE orders (id INT PRIMARY KEY) SELECT 7 AS id');
    await shop.folder.edit(", upgradeTo: '10.11'", '');
    await shop.must('deploy');
    assert.equal(await state(), '10.11 7');

    await shop.must('backup', 'now');
    await shop.kubectl('delete', 'app/shop', '--cascade=foreground');
    await shop.kubectl('delete', 'pvc/data-shop-database-0');
    await shop.kubectl('delete', 'configmap/shop-database-record', '--ignore-not-found');
    await shop.must('restore', '--from', './backups', '--yes');
    assert.equal(await state(), '10.11 7');

    await shop.folder.edit('memory: 32Mi', "memory: 32Mi, upgradeTo: '11.8'");
    await shop.must('deploy');
    assert.equal(await state(), '11.8 7');
  });
});
