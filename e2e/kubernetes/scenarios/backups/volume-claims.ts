/** The claims of volumes on a cluster. Each test continues from the previous one. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { assertRefused } from '@holdfast/backup/testing/shop';
import { Blog } from '../../support/blog.ts';
import { sharedHoldfast } from '../../support/journey.ts';

const CLAIMS = ['blog-volume-uploads', 'volume-data-blog-cache-1'];
const FILES = ['first=1', 'memory=kept'];

export function volumeClaims(resources: AsyncDisposableStack): void {
  let blog: Blog;
  const ofClaims = async (path: string): Promise<string[]> =>
    (await blog.kubectl('get', 'pvc', ...CLAIMS, '-o', `jsonpath={.items[*]${path}}`)).split(' ');
  const conditionsOf = (app: string): Promise<string> =>
    blog.kubectl('get', `app/${app}`, '-o', 'jsonpath={.status.conditions}');
  const allowExpansion = (allowVolumeExpansion: true | null): Promise<string> =>
    blog.kubectl('patch', 'storageclass/standard', '--patch', JSON.stringify({ allowVolumeExpansion }));

  before(async () => {
    blog = resources.use(await Blog.in(await sharedHoldfast.get(), 'claims'));
  });

  it('are not refused on a class that cannot share, and doctor tells the price', async (t) => {
    await blog.apply({
      apiVersion: 'storage.k8s.io/v1',
      kind: 'StorageClass',
      metadata: { name: 'disk' },
      provisioner: 'ebs.csi.aws.com',
    });
    t.after(() => blog.kubectl('delete', 'storageclass/disk'));
    await blog.folder.edit('path: /uploads,', 'path: /uploads, storageClass: disk,');
    t.after(() => blog.folder.edit(' storageClass: disk,', ''));
    assert.match((await blog.run('doctor')).stdout, /volumes.uploads: the instances of web run on one node/);
  });

  it('grow if their class allows it, and never shrink', async (t) => {
    await blog.must('deploy');
    assert.deepEqual(await ofClaims('.spec.accessModes[0]'), ['ReadWriteMany', 'ReadWriteOnce']);
    await blog.send('/first=1', 'PUT');
    await blog.send('/cache/memory=kept', 'PUT');
    await blog.folder.edit('/uploads, size: 1Gi', '/uploads, size: 2Gi');
    await blog.folder.edit('/data, size: 1Gi', '/data, size: 3Gi');
    assertRefused(
      await blog.run('deploy'),
      2,
      /uploads.size is 2Gi, but the storage class standard does not let the volume grow/,
    );
    await allowExpansion(true);
    t.after(() => allowExpansion(null));
    await blog.must('deploy');
    assert.deepEqual(await ofClaims('.spec.resources.requests.storage'), ['2Gi', '3Gi']);
    const spec = { services: { cache: { volumes: { data: { size: '1Gi' } } } } };
    await blog.kubectl('patch', 'app/blog', '--type=merge', '--patch', JSON.stringify({ spec }));
    await blog.kubectl('wait', 'app/blog', '--for=condition=VolumeAsWanted=False');
    assert.match(await conditionsOf('blog'), /data.size is 1Gi, but the volume has 3Gi and never shrinks/);
  });

  it('outlive the App, and a new one uses them', async () => {
    await blog.kubectl('delete', 'app/blog', '--cascade=foreground');
    await blog.must('deploy');
    assert.deepEqual(await blog.files(), FILES);
  });

  it('outlive their removal from the file, and are deleted with the App only with delete-data', async () => {
    await blog.kubectl('annotate', 'app/blog', 'holdfast.dev/delete-data=true');
    await blog.folder.edit(
      '    volumes: { uploads: { path: /uploads, size: 2Gi } }\n',
      '    env: { HOME_FOLDER: { value: /mnt } }\n',
    );
    await blog.folder.edit('HOLDFAST_VOLUME_UPLOADS', 'HOME_FOLDER');
    await blog.must('deploy');
    assert.deepEqual(await ofClaims('.metadata.ownerReferences[?(@.kind=="App")].name'), ['blog', 'blog']);
    await blog.kubectl('delete', 'app/blog');
    await blog.until('both are gone', async () => (await blog.kubectl('get', 'pvc', '-o', 'name')) === '');
  });
}
