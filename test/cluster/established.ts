import { until } from '@holdfast/testing/until';

interface Cluster {
  kubectl(args: string[]): Promise<string>;
}

/**
 * Waits until the API server serves the CRDs. `kubectl wait` would fail at once for a new one that has no conditions yet.
 * @param crds the arguments with which kubectl selects them
 */
export async function untilEstablished(
  cluster: Cluster,
  crds: readonly string[] = ['crd/apps.holdfast.dev'],
): Promise<void> {
  await until('the CRDs are established', 60_000, () =>
    cluster.kubectl(['wait', '--for=condition=Established', ...crds]).then(
      () => true,
      () => false,
    ),
  );
}
