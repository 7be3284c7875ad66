/** The Job of a volume agent, which serves one volume's files to the backup pod for as long as that needs them. Pure. */
import type { SecurityContext } from 'kubernetes-types/core/v1.js';
import { defined, isMap } from '@holdfast/base';
import type { OwnerReference } from '@holdfast/kube';
import type { App, Service, Volume } from '@holdfast/spec';
import { HOLDFAST_USER, OWN_SECURITY, ownResources, type Images } from '../objects/container-settings.ts';
import { digest, manifest, type Manifest } from '../objects/manifest.ts';
import { labelsOf } from '../objects/names.ts';
import { podMetadata, podSpec } from '../objects/pod.ts';
import { sharedOptions } from '../objects/service-pod.ts';
import { AGENT_MOUNTS, AGENT_PORT, agentCertificateName, type AgentRequest } from './agent-protocol.ts';
import { claimName } from './volume-claims.ts';
import { LIVE_PORT, ownLiveness } from '../objects/own-probes.ts';

export const AGENT_COMPONENT = 'volume-agent';
/** The label on an agent's Job and pod that has the Job's name. */
export const AGENT_LABEL = 'holdfast.dev/volume-agent';

export interface AgentInput {
  readonly app: App;
  readonly volume: Volume;
  readonly ordinal: number | undefined;
  readonly request: AgentRequest;
  readonly name: string;
  /** The node that the volume is attached to. */
  readonly node: string | undefined;
  readonly namespace: string;
  readonly owner: OwnerReference;
  readonly images: Images;
}

const MEBIBYTE = 1024 ** 2;

export function agentName(app: string, requestKey: string): string {
  return `${app}-files-${digest(requestKey).slice(0, 12)}`;
}

/** Returns the user who can read the files, or undefined if only the image knows it. */
export function knownUser({
  app,
  volume,
  request,
}: Pick<AgentInput, 'app' | 'volume' | 'request'>): number | undefined {
  const users = usersOf(app, volume);
  if (users.some(({ runAsRoot }) => runAsRoot)) return 0;
  return users.find(({ user }) => user !== undefined)?.user?.uid ?? request.owner;
}

function usersOf({ services }: App, volume: Volume): Service[] {
  return services.filter(({ name }) => volume.services.includes(name));
}

/**
 * Returns the claims that the agent mounts, its own first. A restore also brings those that the same instance needs, so that a new
 * cluster provisions them in one zone.
 */
export function mountedVolumes({
  app,
  volume,
  ordinal,
  request,
}: AgentInput): { volume: Volume; ordinal: number | undefined }[] {
  const isBeside = (other: Volume): boolean =>
    other !== volume && other.services[0] === volume.services[0] && other.perInstance === volume.perInstance;
  const others = request.purpose === 'restore' ? (app.volumes ?? []).filter(isBeside) : [];
  return [volume, ...others].map((one) => ({ volume: one, ordinal }));
}

export function agentJob(input: AgentInput): Manifest {
  const { app, volume, request, name, node, namespace, owner, images } = input;
  const [service] = usersOf(app, volume);
  // Another fsGroup than the service's would make the kubelet change every file.
  const { volumeOwner, placement = {} } = service === undefined ? {} : sharedOptions(service);
  const { nodeSelector, tolerations, priorityClassName, affinity } = placement;
  const nodeAffinity = isMap(affinity) ? affinity['nodeAffinity'] : undefined;
  const labels = { ...labelsOf(app.name, AGENT_COMPONENT), [AGENT_LABEL]: name };
  const spec = podSpec(app, {
    restartPolicy: 'Never',
    nodeName: node,
    ...defined({ volumeOwner }),
    placement: defined({
      nodeSelector,
      tolerations,
      priorityClassName,
      affinity: nodeAffinity === undefined ? undefined : { nodeAffinity },
    }),
    containers: [
      {
        name: 'agent',
        image: images.holdfast,
        imagePullPolicy: images.pullPolicy,
        args: ['backup', 'agent'],
        env: [{ name: 'NODE_OPTIONS', value: '--max-semi-space-size=2' }],
        ports: [{ name: 'files', containerPort: AGENT_PORT, protocol: 'TCP' }],
        startupProbe: { tcpSocket: { port: 'files' }, periodSeconds: 1, failureThreshold: 120 },
        livenessProbe: ownLiveness(LIVE_PORT),
        resources: ownResources(10, 64 * MEBIBYTE, 512 * MEBIBYTE),
        volumeMounts: [
          { name: 'volume-0', mountPath: AGENT_MOUNTS.volume, readOnly: request.purpose === 'snapshot' },
          { name: 'certificate', mountPath: AGENT_MOUNTS.certificate, readOnly: true },
        ],
        terminationMessagePolicy: 'FallbackToLogsOnError',
        securityContext: security(knownUser(input) ?? HOLDFAST_USER, volumeOwner?.fsGroup, request),
      },
    ],
    volumes: [
      ...mountedVolumes(input).map((one, index) => ({
        name: `volume-${index}`,
        persistentVolumeClaim: { claimName: claimName(app, one.volume, one.ordinal) },
      })),
      { name: 'certificate', secret: { secretName: agentCertificateName(app.name), defaultMode: 0o440 } },
    ],
  });
  // The App does not control it, so the plan never sees it and the App stays ready.
  const about = { namespace, labels, owner: { ...owner, controller: false } };
  return manifest('batch/v1 Job', name, about, {
    spec: { backoffLimit: 0, template: { metadata: podMetadata(app.placement, { labels }), spec } },
  });
}

/** The agent is root only where the service is, and then has only the capabilities for files. */
function security(uid: number, gid: number | undefined, { purpose }: AgentRequest): SecurityContext {
  const own = { ...OWN_SECURITY, runAsUser: uid, ...defined({ runAsGroup: gid }) };
  const add = purpose === 'snapshot' ? ['DAC_OVERRIDE'] : ['CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'FSETID'];
  return uid === 0 ? { ...own, runAsNonRoot: false, capabilities: { drop: ['ALL'], add } } : own;
}
