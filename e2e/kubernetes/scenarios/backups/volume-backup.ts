/** Backs volumes up on a cluster, and restores them. Each test continues from the previous one. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { undoOf } from '../../../machine/backup/file-server.ts';
import { S3Server } from '@holdfast/backup/testing/s3-server';
import { inBucket } from '@holdfast/backup/testing/shop';
import { Blog } from '../../support/blog.ts';
import { sharedHoldfast } from '../../support/journey.ts';

const LATEST = ['second=2,third=3', 'memory=late'];

export function volumeBackup(resources: AsyncDisposableStack): void {
  let blog: Blog;

  before(async () => {
    const holdfast = await sharedHoldfast.get();
    const s3 = resources.use(await S3Server.start(holdfast.host));
    const lines = `database: { topology: single, memory: 32Mi }\nbackup: { ${inBucket(s3)}, secret: s3, snapshots: '0 0 1 1 *' }`;
    blog = resources.use(await Blog.in(holdfast, 'volumes', lines));
    await blog.setSecret('s3', s3.env);
    await blog.must('deploy');
    await blog.send('/first=1', 'PUT');
    await blog.send('/cache/memory=early', 'PUT');
    assert.match(
      await blog.must('backup', 'now'),
      /volume data.1 is stored: 1 file[^]*volume uploads is stored: 1 file/,
    );
  });

  it("restore files that only the application's user can read, which can be undone", async () => {
    await blog.send('/second=2', 'PUT');
    const { windows } = JSON.parse(await blog.must('backup', 'list', '--json')) as {
      windows: { until: number }[];
    };
    await blog.send('/first', 'DELETE');
    await blog.send('/third=3', 'PUT');
    await blog.send('/cache/memory=late', 'PUT');
    const said = await blog.must(
      'restore',
      '--to',
      new Date(windows.at(-1)?.until ?? 0).toISOString(),
      '--yes',
    );
    assert.doesNotMatch(said, /warning/);
    assert.deepEqual(await blog.files(), ['first=1,second=2', 'memory=early']);
    await blog.must(...undoOf(said), '--yes');
    assert.deepEqual(await blog.files(), LATEST);
    await blog.until('no agent is left', async () => !(await blog.kubectl('get', 'jobs')).includes('files'));
  });

  it('continue when the node of an instance is lost', async (t) => {
    const { cluster } = blog.holdfast;
    const node = await blog.kubectl('get', 'pod/blog-cache-1', '-o', 'jsonpath={.spec.nodeName}');
    const taint = 'node.kubernetes.io/out-of-service=nodeshutdown:NoExecute';
    await blog.send('/fourth=4', 'PUT');
    await cluster.killNode(Number(node.at(-1)));
    await blog.kubectl('taint', 'nodes', node, taint);
    t.after(async () => {
      await blog.kubectl('taint', 'nodes', node, `${taint}-`);
      await cluster.reviveNode(Number(node.at(-1)));
    });
    assert.deepEqual(await blog.files(), ['fourth=4,second=2,third=3', 'memory=late']);
    await blog.until('a snapshot has the new file', async () =>
      (await blog.run('backup', 'now')).stdout.includes('uploads is stored: 3 files'),
    );
  });
}
