/** Decides which volume agents exist, and what the backup pod is told about them. Pure. */
import { findVolume, volumeId } from '@holdfast/backup/volumes';
import type { OwnerReference } from '@holdfast/kube';
import type { App } from '@holdfast/spec';
import type { ClusterUpkeepStep } from '../upkeep.ts';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import { HOLDFAST_USER, type Images } from '../objects/container-settings.ts';
import type { Manifest } from '../objects/manifest.ts';
import { namesOf, SERVICE_LABEL } from '../objects/names.ts';
import {
  isConditionTrue,
  isOnUnreachableNode,
  lostNodes,
  unreachableNodes,
  type ConfigMap,
  type Job,
  type PersistentVolumeClaim,
  type Pod,
} from '../observe/kinds.ts';
import { podProblem } from '../observe/pod-problem.ts';
import { AGENT_LABEL, agentJob, agentName, knownUser, mountedVolumes, type AgentInput } from './agent-job.ts';
import {
  requestsIn,
  type AgentRequest,
  type VolumeResponse,
  type VolumeResponses,
  RESPONSES_KEY,
} from './agent-protocol.ts';
import { claimManifest, claimName, SHARED, volumeClaims } from './volume-claims.ts';
import { SIGNALLED_EXIT_CODES } from '../observe/pod-problem.ts';

export interface AgentsInput extends AppRef {
  readonly view: ClusterView;
  readonly app: App;
  readonly owner: OwnerReference;
  readonly images: Images;
  readonly now: number;
}

export interface AgentsPlan {
  /** The objects to create, by the key of the request that needs them. */
  readonly create: ReadonlyMap<string, readonly Manifest[]>;
  readonly remove: readonly Job[];
  readonly expired: readonly string[];
  readonly responses: VolumeResponses;
}

interface Decision {
  readonly response: VolumeResponse;
  readonly create?: readonly Manifest[];
  readonly keep?: string;
}

export function backupMap(view: ClusterView, { namespace, name }: AppRef): ConfigMap | undefined {
  return view.get<ConfigMap>('ConfigMap', { namespace, name: namesOf(name).backup });
}

/** Returns the services that a restore needs stopped. */
export function stoppedServices(view: ClusterView, ref: AppRef, now: number): string[] {
  return requestsIn(backupMap(view, ref)?.data, now).flatMap(([, request]) =>
    request?.purpose === 'stop' ? request.services : [],
  );
}

/** Removes agents first, because a new one may need their volume. */
export function agentSteps(input: AgentsInput): ClusterUpkeepStep[] {
  const { create: all, remove, expired, responses } = planAgents(input);
  const steps = remove.map(({ metadata: ref }): ClusterUpkeepStep => ({
    kind: 'delete',
    part: 'volumes',
    object: 'Job',
    ref,
  }));
  const map = backupMap(input.view, input);
  if (map === undefined || input.app.volumes === undefined) return steps;
  const create = [...all].filter(([, objects]) => objects.length > 0);
  const published = map.data?.[RESPONSES_KEY];
  if (create.length + expired.length === 0 && published === JSON.stringify(responses)) return steps;
  return [
    ...steps,
    { kind: 'serve-volumes', part: 'volumes', ref: map.metadata, create, expired, responses, published },
  ];
}

export function planAgents(input: AgentsInput): AgentsPlan {
  const { view, app, now } = input;
  const requests = requestsIn(backupMap(view, input)?.data, now);
  const decisions = requests.flatMap(([key, request]): [string, Decision][] => {
    if (request === undefined) return [];
    return [
      [
        key,
        request.purpose === 'stop' ? untilStopped(request.services, input) : agentFor(key, request, input),
      ],
    ];
  });
  const kept = new Set(decisions.map(([, { keep }]) => keep));
  const claims = volumeClaims(app, view.of('PersistentVolumeClaim', input)).filter(
    ({ claim: { status, metadata } }) =>
      status?.phase === 'Bound' && metadata.deletionTimestamp === undefined,
  );
  const idsOf = (some: typeof claims): string[] =>
    some.map(({ volume, ordinal }) => volumeId(volume.name, ordinal)).toSorted();
  // A job's pod counts after it has finished too, because it may have run between two looks of the backup pod.
  const writers = view.of<Pod>('Pod', input).filter((pod) => !isAgent(pod));
  const unused = claims.filter(({ claim }) => !writers.some((pod) => mounts(pod, claim.metadata.name)));
  return {
    create: new Map(decisions.map(([key, { create = [] }]) => [key, create])),
    remove: view
      .of<Job>('Job', input)
      .filter(({ metadata: { name, labels = {} } }) => AGENT_LABEL in labels && !kept.has(name)),
    expired: requests.flatMap(([key, request]) => (request === undefined ? [key] : [])),
    responses: {
      volumes: idsOf(claims),
      unused: idsOf(unused),
      requests: Object.fromEntries(decisions.map(([key, { response }]) => [key, response])),
    },
  };
}

function runningPods({ view, ...ref }: AgentsInput): Pod[] {
  return view
    .of<Pod>('Pod', ref)
    .filter(({ status }) => !['Failed', 'Succeeded'].includes(status?.phase ?? ''));
}

function untilStopped(services: readonly string[], input: AgentsInput): Decision {
  const pod = runningPods(input).find(({ metadata }) =>
    services.includes(metadata.labels?.[SERVICE_LABEL] ?? metadata.labels?.['app.kubernetes.io/name'] ?? ''),
  );
  return {
    response: { isReady: pod === undefined, problem: pod && `pod ${pod.metadata.name} has not stopped` },
  };
}

function agentFor(key: string, request: AgentRequest, input: AgentsInput): Decision {
  const { view, app, namespace } = input;
  const found = findVolume(app.volumes, request.volume);
  if (found === undefined) return waiting(`the App has no volume ${request.volume}`);
  const name = agentName(app.name, key);
  const [user] = usersOf(claimName(app, found.volume, found.ordinal), input);
  const agent = { ...input, ...found, request, name, node: user?.spec.nodeName };
  const job = view.get<Job>('Job', { namespace, name });
  if (job === undefined) return newAgent(agent, user, view);
  const pod = view.of<Pod>('Pod', input).find((one) => isPodOf(job, one));
  if (isLost(job, pod, view)) return waiting('its pod was evicted, or its node is lost');
  if (pod === undefined)
    return { ...waiting(`its Job has no pod. See: kubectl describe job ${name}`), keep: name };
  // A snapshot can be repeated, so it must not keep an instance from starting on another node.
  if (request.purpose === 'snapshot' && isInTheWay(pod, user))
    return waiting('the volume moves to another node');
  return { response: responseOf(pod, agent), keep: name };
}

/** Kubernetes deletes a snapshot's agent together with the pod that it follows, which frees the volume even while no controller runs. */
function newAgent(agent: AgentInput, user: Pod | undefined, view: ClusterView): Decision {
  const followed = agent.request.purpose === 'snapshot' ? user : undefined;
  // One agent after the other could otherwise hold the volume to a node that is being drained.
  if (followed !== undefined && isAgent(followed) && isEnding(followed))
    return waiting('the volume moves to another node');
  const job = agentJob({ ...agent, owner: asOwner(followed) ?? agent.owner });
  return { ...waiting('its Job is being created'), create: [...missingClaims(agent, view), job] };
}

/** A Job that has replaced another has the same name, and must not be taken for lost while the pod of that one ends. */
function isPodOf({ metadata: { uid } }: Job, { metadata: { ownerReferences = [] } }: Pod): boolean {
  return ownerReferences.some((owner) => owner.uid === uid);
}

/** Such a Job is replaced. One whose process has failed stays, so that the backup pod can report why. */
function isLost(job: Job, pod: Pod | undefined, view: ClusterView): boolean {
  if (pod === undefined) return isConditionTrue(job, 'Failed');
  return (
    pod.metadata.deletionTimestamp !== undefined ||
    wasSignalled(pod) ||
    isOnUnreachableNode(pod, lostNodes(view.all('Node')))
  );
}

/** The kubelet ends an agent that fails its liveness probe. One that still handles SIGTERM exits with 0. */
function wasSignalled({ status }: Pod): boolean {
  const { exitCode = -1, reason } = status?.containerStatuses?.[0]?.state?.terminated ?? {};
  return reason !== 'OOMKilled' && SIGNALLED_EXIT_CODES.has(exitCode);
}

function waiting(problem: string): Decision {
  return { response: { isReady: false, problem } };
}

/** Returns the pods that hold a claim to their node, those that stay first. One that all nodes share holds none. */
function usersOf(claim: string, input: AgentsInput): Pod[] {
  const { view, namespace } = input;
  const live = view.get<PersistentVolumeClaim>('PersistentVolumeClaim', { namespace, name: claim });
  if (live?.spec?.accessModes?.includes(SHARED) === true) return [];
  const silent = unreachableNodes(view.all('Node'));
  const rank = (pod: Pod): number =>
    4 * Number(isEnding(pod)) + 2 * Number(isAgent(pod)) + Number(!isInstance(pod));
  return runningPods(input)
    .filter((pod) => mounts(pod, claim) && !isOnUnreachableNode(pod, silent))
    .toSorted((a, b) => rank(a) - rank(b));
}

function mounts({ spec: { nodeName, volumes = [] } }: Pod, claim: string): boolean {
  return nodeName !== undefined && volumes.some((one) => one.persistentVolumeClaim?.claimName === claim);
}

function isInstance({ metadata: { labels = {} } }: Pod): boolean {
  return SERVICE_LABEL in labels;
}

function isAgent({ metadata: { labels = {} } }: Pod): boolean {
  return AGENT_LABEL in labels;
}

function isEnding({ metadata }: Pod): boolean {
  return metadata.deletionTimestamp !== undefined;
}

function asOwner(user: Pod | undefined): OwnerReference | undefined {
  if (user === undefined || isAgent(user)) return undefined;
  return { apiVersion: 'v1', kind: 'Pod', name: user.metadata.name, uid: user.metadata.uid ?? '' };
}

function isInTheWay({ spec: { nodeName } }: Pod, user: Pod | undefined): boolean {
  if (user === undefined || isAgent(user) || isEnding(user)) return false;
  return nodeName !== undefined && nodeName !== user.spec.nodeName;
}

/** A StatefulSet uses the claims that a restore has created before it. The plan creates those of shared volumes. */
function missingClaims(agent: AgentInput, view: ClusterView): Manifest[] {
  const { app, namespace, request, ordinal } = agent;
  if (request.purpose !== 'restore' || ordinal === undefined) return [];
  return mountedVolumes(agent)
    .map(({ volume }) => claimManifest(app, volume, { namespace, ordinal }))
    .filter(({ metadata }) => view.get('PersistentVolumeClaim', metadata) === undefined);
}

function responseOf(pod: Pod, agent: AgentInput): VolumeResponse {
  const { name } = pod.metadata;
  const problem = podProblem(pod, new Set())?.text;
  if (problem !== undefined) return { isReady: false, problem: `pod ${name}: ${problem}` };
  if (!isConditionTrue(pod, 'Ready'))
    return { isReady: false, problem: `its pod is not ready. See: kubectl describe pod ${name}` };
  const guessedUser = knownUser(agent) === undefined ? HOLDFAST_USER : undefined;
  return { isReady: true, address: pod.status?.podIP, guessedUser };
}
