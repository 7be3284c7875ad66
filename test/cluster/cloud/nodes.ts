/** The node autoscaler, and a tainted node of another architecture like those of EKS's system pool. */
import { setTimeout as sleep } from 'node:timers/promises';
import { join } from 'node:path';
import { clusterFolder, runScript } from '../run-script.ts';
import { ZONE_LABEL } from './drivers.ts';
import { all, client, create, isReady, named, once, setStatus, TYPES, type Of } from './objects.ts';

/** Node N is in the zone with the index (N - 1) % 3. */
const ZONES = ['a', 'b', 'c'];
const NUMBERS = [1, 2, 3, 4, 5, 6, 7, 8, 9];
/** How long a new node takes, unless an annotation of the namespace kube-system says otherwise. */
const BOOT_SECONDS = '10';

function hasOpenNode(zone: string): boolean {
  return all('Node').some(
    (node) =>
      node.metadata.labels?.[ZONE_LABEL] === zone && isReady(node) && (node.spec?.taints ?? []).length === 0,
  );
}

function zonesFor({ metadata, spec }: Of<'Pod'>): string[] {
  const terms = (spec?.volumes ?? []).flatMap(({ name, persistentVolumeClaim }) => {
    const claim = persistentVolumeClaim?.claimName ?? `${metadata.name}-${name}`;
    const volume = named(
      'PersistentVolume',
      named('PersistentVolumeClaim', claim, metadata.namespace)?.spec?.volumeName,
    );
    return volume?.spec?.nodeAffinity?.required?.nodeSelectorTerms ?? [];
  });
  return terms[0]?.matchExpressions?.[0]?.values ?? ZONES;
}

/** Returns the number of a new node for a pod that fits nowhere, in a zone of its disks that has no usable node. */
function missingNode(): number | undefined {
  const waiting = all('Pod').filter(({ status }) =>
    status?.conditions?.some(
      ({ reason, message = '' }) => reason === 'Unschedulable' && !/persistentvolumeclaim/i.test(message),
    ),
  );
  const zone = waiting.flatMap(zonesFor).find((one) => !hasOpenNode(one));
  return NUMBERS.find((n) => ZONES[(n - 1) % 3] === zone && named('Node', `node${n}`) === undefined);
}

export function scaleUp(): void {
  if (missingNode() === undefined) return;
  const seconds =
    named('Namespace', 'kube-system')?.metadata.annotations?.['cloud.test/boot-seconds'] ?? BOOT_SECONDS;
  once('scale up', async () => {
    await sleep(1_000 * Number(seconds));
    const number = missingNode();
    if (number !== undefined)
      await runScript(join(clusterFolder, 'cluster'), ['add-node', String(number)], {
        env: process.env,
        timeoutMs: 300_000,
      });
  });
}

/** It has no kubelet, so a pod that is scheduled there never starts. */
export async function runSystemNode(): Promise<never> {
  const name = 'system';
  const labels = {
    'kubernetes.io/arch': 'arm64',
    'kubernetes.io/os': 'linux',
    'kubernetes.io/hostname': name,
    [ZONE_LABEL]: 'a',
  };
  const lease = { name, namespace: 'kube-node-lease' };
  const resources = { cpu: '2', memory: '4Gi', 'ephemeral-storage': '20Gi', pods: '100' };
  await create(
    'Node',
    { name, labels },
    { spec: { taints: [{ key: 'CriticalAddonsOnly', effect: 'NoSchedule' }] } },
  );
  await create('Lease', lease, { spec: { holderIdentity: name, leaseDurationSeconds: 40 } });
  for (;;) {
    const renewTime = new Date().toISOString().replace('Z', '000Z');
    await client.mergePatch(TYPES.Lease, lease, { spec: { renewTime } }).catch(() => undefined);
    const node = named('Node', name);
    const status = {
      capacity: resources,
      allocatable: resources,
      nodeInfo: { architecture: 'arm64', operatingSystem: 'linux' },
      conditions: [{ type: 'Ready', status: 'True', lastHeartbeatTime: renewTime }],
    };
    if (node !== undefined && !isReady(node)) await setStatus('Node', node, status).catch(() => undefined);
    await sleep(2_000);
  }
}
