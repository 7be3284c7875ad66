/** A namespace whose removal does not wait for its pods to drain, which would take longer than the measurements. */
import type { Holdfast, TestNamespace } from '../e2e/kubernetes/support/holdfast.ts';

export async function throwawayNamespace(holdfast: Holdfast, name: string): Promise<TestNamespace> {
  const space = await holdfast.namespace(name);
  return {
    name,
    async [Symbol.asyncDispose]() {
      // A terminating namespace admits no new pods, so those that are deleted next are not replaced.
      await holdfast.cluster.kubectl(['delete', 'namespace', name, '--wait=false']);
      await holdfast.cluster.kubectl(['delete', 'pods', '--all', '--force', `--namespace=${name}`]);
      await space[Symbol.asyncDispose]();
    },
  };
}
