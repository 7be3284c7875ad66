/** The tests on a cloud rely on `kill-node` to be a power cut for the node's disks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildImages, startCluster } from '../../e2e/kubernetes/support/cluster.ts';
import { claim, namespace, pod } from './manifests.ts';
import { until } from '@holdfast/testing/until';

const WITHIN = 240_000;

test('a killed node loses what was not flushed, and keeps the rest', async () => {
  await using cluster = await startCluster({ nodes: 1, images: await buildImages(), isCloud: true });
  const apply = (object: object) => cluster.kubectl(['apply', '-f', '-'], JSON.stringify(object));
  const outputOf = async (name: string, script: string): Promise<string> => {
    await apply(
      pod(name, 'localhost/holdfast:test', ['sh', '-c', `cd /data; ${script}; echo end; sleep 600`], 'disk'),
    );
    const logs = () => cluster.kubectl(['logs', '-n', 'restricted', name]).catch(() => '');
    await until(`${name} has run`, WITHIN, async () => (await logs()).includes('end'));
    return logs();
  };
  await cluster.kubectl(['apply', '-f', '-'], namespace('restricted'));
  await apply(claim('disk'));
  await outputOf('writer', 'echo flushed > a; sync -f a; echo lost > b');
  await cluster.killNode(1);
  await cluster.kubectl(['delete', 'pod', 'writer', '-n', 'restricted', '--force']);
  await cluster.reviveNode(1);
  assert.deepEqual((await outputOf('reader', 'cat a; cat b 2> /dev/null')).trim().split('\n'), [
    'flushed',
    'end',
  ]);
});
