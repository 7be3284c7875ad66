/** Keeps the backup pod's claim to the archive in its ConfigMap, which a clone of the whole cluster has only as it was. */
import type { ClaimStore } from '../../../backup/archive/writer-claim.ts';
import type { KubeClient } from '../../../kube/kube-client.ts';
import { RESOURCE_TYPES } from '../../../kube/kube-object.ts';
import { namesOf } from '../objects/names.ts';
import type { ConfigMap } from '../observe/kinds.ts';

const CLAIM_KEY = 'claim.json';

export function podClaim(client: KubeClient, app: string): ClaimStore {
  const ref = { namespace: client.namespace, name: namesOf(app).backup };
  return {
    // The controller can grant only permissions that it has, and it gets no single objects.
    async read() {
      const selector = { namespace: ref.namespace, fieldSelector: `metadata.name=${ref.name}` };
      return (await client.list<ConfigMap>(RESOURCE_TYPES.ConfigMap, selector)).items[0]?.data?.[CLAIM_KEY];
    },
    write: async (text) =>
      void (await client.mergePatch(RESOURCE_TYPES.ConfigMap, ref, { data: { [CLAIM_KEY]: text } })),
    // Pods move between nodes all the time.
    host: () => Promise.resolve(undefined),
  };
}
