/** A service's image fills its new volumes. */
import assert from 'node:assert/strict';
import { chown, copyFile, mkdir, mkdtempDisposable, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { clusterFolder, runScript } from '../../../../test/cluster/run-script.ts';
import { DeployedFolder } from '../../support/deployed-folder.ts';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';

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

export function newVolumes(): void {
  it('images start a volume with their files and owner, and share it on one node if they must', async () => {
    const holdfast = await sharedHoldfast.get();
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
}
