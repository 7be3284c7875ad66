import { until } from '@holdfast/testing/until';
import type { TestCluster } from './cluster.ts';

const GONE_WITHIN = 120_000;

/** Deletes a namespace if it exists. Its pods get no grace period, because there are no users left to drain. */
export async function removeNamespace(cluster: TestCluster, name: string): Promise<void> {
  const namespace = `namespace/${name}`;
  if ((await cluster.kubectl(['delete', namespace, '--ignore-not-found', '--wait=false'])) === '') return;
  await until(`${namespace} is gone`, GONE_WITHIN, async () => {
    await cluster.kubectl(['delete', 'pods', '--all', '--force', '--wait=false', `--namespace=${name}`]);
    // Kubernetes looks at the namespace again after half of the longest grace period, or 5 s after a change.
    await cluster.kubectl(['annotate', '--overwrite', namespace, `at=${Date.now()}`]).catch(() => undefined);
    return cluster.kubectl(['wait', '--for=delete', namespace, '--timeout=6s']).then(
      () => true,
      () => false,
    );
  });
}
