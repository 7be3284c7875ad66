/** The objects with which `doctor` tests NetworkPolicies. The server's Job owns the others and expires, so a killed test leaves nothing. Pure. */
import type { PodSpec } from 'kubernetes-types/core/v1.js';
import { defined } from '@holdfast/base';
import { JOB_LABEL } from '../../platform/jobs/observe-jobs.ts';
import { OWN_SECURITY, ownResources } from '../../platform/objects/container-settings.ts';
import { manifest, ownerOf, type Manifest, type ManifestMeta } from '../../platform/objects/manifest.ts';
import { podSpec } from '../../platform/objects/pod.ts';
import type { Job, Pod } from '../../platform/observe/kinds.ts';

/** The client's exit codes. Node.js uses none of them. */
export const OUTCOMES = { enforced: 0, open: 20, unreachable: 21 } as const;
/** How long each of the two pods may take. */
export const POD_SECONDS = 90;

const ALLOWED = 8080;
const DENIED = 8081;
const LABELS = { 'app.kubernetes.io/name': 'holdfast-policy-probe' };
const MEBIBYTE = 1024 ** 2;

const SERVER = `process.on('SIGTERM', () => process.exit());
for (const port of [${DENIED}, ${ALLOWED}]) net.createServer((socket) => socket.on('error', () => {}).end('hello')).listen(port);`;

/**
 * Only the greeting counts, because a service mesh accepts every connection. A plugin may apply a policy some seconds after the pod has
 * started, so an open port is tried again. A closed one counts only between two connections to the other.
 */
const CLIENT = `const reaches = (port) => new Promise((resolve) => {
  const socket = net.connect({ host: process.argv[1], port, timeout: 2000 });
  socket.on('data', () => resolve(true)).on('timeout', () => socket.destroy()).on('error', () => {}).on('close', () => resolve(false));
});
let outcome = ${OUTCOMES.unreachable};
for (const end = Date.now() + 10000; Date.now() < end; await new Promise((resolve) => setTimeout(resolve, 500))) {
  if (!(await reaches(${ALLOWED}))) continue;
  if (await reaches(${DENIED})) outcome = ${OUTCOMES.open};
  else if (!(await reaches(${DENIED})) && (await reaches(${ALLOWED}))) process.exit(${OUTCOMES.enforced});
}
process.exit(outcome);`;

/** @param model a running pod with Holdfast's image, beside which the probe runs */
export function serverJob(model: Pod, suffix: string): Manifest {
  const about = { namespace: model.metadata.namespace ?? '', labels: LABELS };
  const expiry = { activeDeadlineSeconds: 2 * POD_SECONDS, ttlSecondsAfterFinished: 5 };
  return manifest('batch/v1 Job', `holdfast-policy-probe-${suffix}`, about, {
    spec: {
      ...expiry,
      backoffLimit: 0,
      template: { metadata: { labels: LABELS }, spec: pod(model, SERVER) },
    },
  });
}

export function clientJob(model: Pod, server: Job, address: string): Manifest {
  return manifest('batch/v1 Job', `${server.metadata.name}-client`, ownedBy(server), {
    spec: { backoffLimit: 0, template: { metadata: { labels: LABELS }, spec: pod(model, CLIENT, address) } },
  });
}

export function probePolicy(server: Job): Manifest {
  const { name } = server.metadata;
  return manifest('networking.k8s.io/v1 NetworkPolicy', name, ownedBy(server), {
    spec: {
      podSelector: { matchLabels: { [JOB_LABEL]: name } },
      policyTypes: ['Ingress'],
      ingress: [{ ports: [{ port: ALLOWED, protocol: 'TCP' }] }],
    },
  });
}

function ownedBy(server: Job): ManifestMeta {
  // Blocking the deletion would need a permission on the Job's finalizers.
  const owner = { ...ownerOf(server), controller: false, blockOwnerDeletion: false };
  return { namespace: server.metadata.namespace ?? '', labels: LABELS, owner };
}

function pod(model: Pod, script: string, ...args: string[]): PodSpec {
  const { containers, imagePullSecrets = [], nodeSelector, tolerations } = model.spec as unknown as PodSpec;
  const { image, imagePullPolicy } = containers.find(({ name }) => /^(router|controller)$/.test(name)) ?? {};
  return podSpec(
    { imagePullSecrets: imagePullSecrets.map(({ name = '' }) => name) },
    {
      restartPolicy: 'Never',
      terminationGracePeriodSeconds: 1,
      nodeSelector,
      tolerations,
      containers: [
        {
          name: 'probe',
          ...defined({ image, imagePullPolicy }),
          command: [
            'node',
            '--input-type=module',
            '--eval',
            `import net from 'node:net';\n${script}`,
            ...args,
          ],
          resources: ownResources(10, 32 * MEBIBYTE, 128 * MEBIBYTE),
          securityContext: OWN_SECURITY,
        },
      ],
    },
  );
}
