/** Starts the pod that runs the virtual users, talks to it through the API server, and removes it. */
import { randomBytes } from 'node:crypto';
import { OperationError, sleep, UserError } from '@holdfast/base';
import {
  fetchFromPod,
  RESOURCE_TYPES,
  type KubeClient,
  type KubeObject,
  type ObjectRef,
  type OwnerReference,
} from '@holdfast/kube';
import {
  loadJob,
  loadSecret,
  namesOf,
  ownerOf,
  podProblem,
  PORTS,
  readRefusal,
  refusalOf,
  type AppObject,
  type ContainerSpec,
  type Deployment,
  type Job,
  type LoadJobInput,
  type Pod,
} from '@holdfast/kubernetes/drills';
import type { App } from '@holdfast/spec';

export interface LoadPodInput {
  readonly client: KubeClient;
  readonly object: AppObject;
  readonly app: App;
  /** The files that `holdfast load` reads, by name. Together they must be under 1 MB. */
  readonly files: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
}

export interface LoadPod {
  readonly node: string | undefined;
  /** Sends a POST request, and resolves with the response whatever its status. */
  send(path: string, body: string, headers: Readonly<Record<string, string>>): Promise<LoadAnswer>;
  /** Deletes the Job and its Secret. The pod shuts down gracefully. */
  remove(): Promise<void>;
}

export interface LoadAnswer {
  readonly status: number;
  readonly body: string;
}

/** How long the pod may take to start, including the image pull, in ms. */
const START_TIMEOUT = 180_000;
const POLL_INTERVAL = 300;

export async function startLoadPod(input: LoadPodInput): Promise<LoadPod> {
  const { client, object, app, files } = input;
  const namespace = object.metadata.namespace ?? client.namespace;
  const name = `${app.name}-load-${randomBytes(4).toString('hex')}`;
  const image = await imageOf(client, app, namespace);
  const job: LoadJobInput = { app, namespace, name, owner: ownedBy(object), ...image };
  const made = await client.create<KubeObject>(loadJob(job));
  const remove = (): Promise<void> => client.remove(RESOURCE_TYPES.Job, { namespace, name });
  try {
    await client.create<KubeObject>(loadSecret(ownedBy(made), job, files));
    const { metadata, spec } = await running(input, { namespace, name });
    const to = { pod: metadata, port: PORTS.state };
    return {
      node: spec.nodeName,
      send: async (path, body, headers) => {
        const answer = await fetchFromPod(client, to, { method: 'POST', path, body, headers });
        return { status: answer.status, body: await answer.text() };
      },
      remove,
    };
  } catch (error) {
    await remove();
    throw error;
  }
}

/** Leaves out `blockOwnerDeletion`, which needs a permission that not every user has. */
function ownedBy(object: KubeObject): OwnerReference {
  const { apiVersion, kind, name, uid } = ownerOf(object);
  return { apiVersion, kind, name, uid };
}

/** Uses the routers' image, which has this cluster's version of Holdfast and is known to be pullable. */
async function imageOf(
  client: KubeClient,
  app: App,
  namespace: string,
): Promise<Pick<LoadJobInput, 'image' | 'pullPolicy'>> {
  const name = namesOf(app.name).router;
  const found = await client.get<Deployment>(RESOURCE_TYPES.Deployment, { namespace, name });
  const spec = found?.spec as
    | { readonly template?: { readonly spec?: { readonly containers?: readonly RouterContainer[] } } }
    | undefined;
  const [container] = spec?.template?.spec?.containers ?? [];
  if (container === undefined) throw new UserError(`${app.name} has no router yet, so it has no users`);
  return { image: container.image, pullPolicy: container.imagePullPolicy ?? 'IfNotPresent' };
}

type RouterContainer = ContainerSpec & { readonly imagePullPolicy?: string };

async function running(
  { client, signal }: Pick<LoadPodInput, 'client' | 'signal'>,
  { namespace, name }: { readonly namespace: string; readonly name: string },
): Promise<Pod> {
  const limit = AbortSignal.any([signal, AbortSignal.timeout(START_TIMEOUT)]);
  const labelSelector = `batch.kubernetes.io/job-name=${name}`;
  let start: Start = { problem: 'it has no pod', failed: false };
  while (!limit.aborted && !start.failed) {
    const [pod] = (await client.list<Pod>(RESOURCE_TYPES.Pod, { namespace, labelSelector })).items;
    if (pod?.status?.containerStatuses?.[0]?.state?.running !== undefined) return pod;
    start = pod === undefined ? await withoutPod(client, { namespace, name }, start) : startOf(pod, start);
    await sleep(POLL_INTERVAL, limit);
  }
  signal.throwIfAborted();
  throw new OperationError(`the Job ${name}, which generates the load, does not start: ${start.problem}`);
}

interface Start {
  readonly problem: string;
  readonly failed: boolean;
}

async function withoutPod(client: KubeClient, ref: ObjectRef, before: Start): Promise<Start> {
  const job = await client.get<Job>(RESOURCE_TYPES.Job, ref);
  const problem = job && refusalOf(await readRefusal(client, job, []));
  return problem === undefined ? before : { problem, failed: true };
}

function startOf(pod: Pod, before: Start): Start {
  const found = podProblem(pod, new Set());
  const hasEnded = pod.status?.phase === 'Succeeded' || pod.status?.phase === 'Failed';
  return { problem: found?.text ?? before.problem, failed: hasEnded || found?.failed === true };
}
