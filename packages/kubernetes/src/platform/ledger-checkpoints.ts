/** Stores a ledger's checkpoints in its ConfigMap, with one key for each log. */
import { isConflict, KubeClient, RESOURCE_TYPES } from '@holdfast/kube';
import { inClusterConnection, type Environment } from '@holdfast/kube/config';
import type { CheckpointChange, CheckpointStore } from '@holdfast/ledger/checkpoints';
import { MAX_LOGS_ON_KUBERNETES } from '@holdfast/ledger/client';
import { ANNOTATIONS } from './objects/names.ts';
import type { ConfigMap } from './observe/kinds.ts';

/** These two intervals limit the rate of writes to the API server. */
const SAVE_EVERY_MS = 5_000;
const SAVE_GAP_MS = 500;
/**
 * The controller and the other ledger process also write to the ConfigMap, so a conflict may be about other keys and is
 * retried.
 */
const TRIES = 5;

/**
 * @param name the name of the ConfigMap in the pod's namespace
 * @throws UserError outside of a pod
 */
export async function podCheckpoints(env: Environment, name: string): Promise<CheckpointStore> {
  const client = new KubeClient(await inClusterConnection(env), {
    userAgent: 'holdfast-ledger',
    manager: 'holdfast-ledger',
  });
  return clusterCheckpoints(client, { namespace: client.namespace, name });
}

export function clusterCheckpoints(
  client: KubeClient,
  ref: { readonly namespace: string; readonly name: string },
): CheckpointStore {
  const { namespace, name } = ref;
  const read = async (): Promise<ConfigMap | undefined> => {
    const fieldSelector = `metadata.name=${name}`;
    return (await client.list<ConfigMap>(RESOURCE_TYPES.ConfigMap, { namespace, fieldSelector })).items[0];
  };
  const replace = async (changes: readonly CheckpointChange[], tries: number): Promise<boolean> => {
    const stored = await read();
    const notes = notesIn(stored);
    if (changes.some(({ log, before }) => notes.get(log) !== before)) return false;
    const metadata = { resourceVersion: stored?.metadata.resourceVersion };
    const data = Object.fromEntries(changes.map(({ log, after }) => [log, after ?? null]));
    try {
      await client.mergePatch(RESOURCE_TYPES.ConfigMap, ref, { metadata, data });
      return true;
    } catch (error) {
      if (!isConflict(error) || tries === 1) throw error;
      return replace(changes, tries - 1);
    }
  };
  return {
    saveEveryMs: SAVE_EVERY_MS,
    saveGapMs: SAVE_GAP_MS,
    mostLogs: MAX_LOGS_ON_KUBERNETES,
    load: async () => notesIn(await read()),
    replace: (changes) => replace(changes, TRIES),
    async reportHalt(problem) {
      const annotations = { [ANNOTATIONS.ledgerHalt]: problem ?? null };
      await client.mergePatch(RESOURCE_TYPES.ConfigMap, ref, { metadata: { annotations } });
    },
    placeOf: (log) => `the key ${log} of the ConfigMap ${name}`,
  };
}

function notesIn(map: ConfigMap | undefined): Map<string, string> {
  return new Map(Object.entries(map?.data ?? {}));
}
