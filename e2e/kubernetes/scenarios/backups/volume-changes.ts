/** Follows the changes of volumes on a cluster, through agents that stay. Each test continues from the previous one. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { Blog } from '../../support/blog.ts';
import { sharedHoldfast } from '../../support/journey.ts';

export function volumeChanges(resources: AsyncDisposableStack): void {
  let blog: Blog;
  const agents = async (...flags: string[]): Promise<string[]> => {
    const selector = 'app.kubernetes.io/name=volume-agent';
    return (await blog.kubectl('get', 'pods', '-l', selector, '-o', 'name', ...flags))
      .split('\n')
      .filter(Boolean);
  };
  const nodeOf = (pod: string): Promise<string> =>
    blog.kubectl('get', pod, '-o', 'jsonpath={.spec.nodeName}');
  const untilArchived = async (expected: Record<string, number>): Promise<void> => {
    await blog.until(`the archive has ${JSON.stringify(expected)}`, async () => {
      const { code, stdout } = await blog.run('backup', 'list', '--json');
      if (code !== 0) return false;
      const { volumes } = JSON.parse(stdout) as { volumes: { volume: string; files: number }[] };
      return volumes.filter(({ volume, files }) => expected[volume] === files).length === 2;
    });
  };

  before(async () => {
    const holdfast = await sharedHoldfast.get();
    const lines = 'database: { topology: single, memory: 32Mi }\nbackup: { to: ./backups }';
    blog = resources.use(await Blog.in(holdfast, 'followed', lines));
    await blog.must('deploy');
    await untilArchived({ uploads: 0, 'data.1': 0 });
  });

  it("are archived as they change, also the first file that only the application's user can read", async () => {
    await blog.send('/first=1', 'PUT');
    await blog.send('/cache/first=1', 'PUT');
    await untilArchived({ uploads: 1, 'data.1': 1 });
    await blog.until('it is backed up', async () => (await blog.run('backup', 'status')).code === 0);
  });

  it('follow an instance that is drained from its node', async (t) => {
    const node = await nodeOf('pod/blog-cache-1');
    t.after(() => blog.kubectl('uncordon', node));
    const selector = 'app.kubernetes.io/name in (volume-agent, cache)';
    await blog.kubectl('drain', node, '--pod-selector', selector, '--delete-emptydir-data', '--timeout=120s');
    await blog.send('/cache/second=2', 'PUT');
    await untilArchived({ uploads: 1, 'data.1': 2 });
    await blog.until('no agent is on the drained node', async () =>
      (await Promise.all((await agents()).map((pod) => nodeOf(pod).catch(() => node)))).every(
        (one) => one !== node,
      ),
    );
  });

  it('let the application stop', async () => {
    await blog.must('down');
    assert.deepEqual(await agents('--field-selector=status.phase!=Succeeded,status.phase!=Failed'), []);
    await blog.until('the finished agents are collected', async () => (await agents()).length === 0);
  });
}
