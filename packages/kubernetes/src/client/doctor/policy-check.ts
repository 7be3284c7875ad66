/**
 * Tests whether the cluster enforces NetworkPolicies. Any API server accepts them, and only some network plugins act on them, so
 * this connects from one new pod to another, whose policy allows only one of its two ports.
 */
import { randomBytes } from 'node:crypto';
import { OperationError, pollUntil } from '@holdfast/base';
import type { Finding } from '@holdfast/client';
import { RESOURCE_TYPES, unlessForbidden } from '@holdfast/kube';
import { JOB_LABEL } from '../../platform/jobs/observe-jobs.ts';
import { APP_LABEL, CONTROLLERS, SERVICE_LABEL } from '../../platform/objects/names.ts';
import type { Job, Pod } from '../../platform/observe/kinds.ts';
import { podProblem } from '../../platform/observe/pod-problem.ts';
import type { CheckInput } from './check.ts';
import { clientJob, OUTCOMES, POD_SECONDS, probePolicy, serverJob } from './policy-probe.ts';

const CHECK = 'network policies';
const POLL_MS = 300;
const ROUTERS = `${APP_LABEL},!${SERVICE_LABEL},app.kubernetes.io/name=router`;

export async function checkPolicies(input: CheckInput): Promise<Finding | undefined> {
  if (input.app?.networkPolicy?.enabled === false) return undefined;
  const model = await modelPod(input);
  if (model === undefined) return unknown("the test needs Holdfast's image, so deploy first");
  const outcome = await probe(input, model).catch(reasonOf);
  if (typeof outcome === 'string') return unknown(outcome);
  if (outcome === OUTCOMES.enforced) return { check: CHECK, ok: true, found: 'enforced' };
  if (outcome !== OUTCOMES.open)
    return unknown('a test pod did not even reach a port that its policy allows');
  return {
    check: CHECK,
    ok: false,
    found: `not enforced in ${model.metadata.namespace}, so any pod can reach the services, the database and the routers' stick tables`,
    remedy:
      "turn them on in the cluster's network plugin, and remove any policy that allows everything. If you trust every pod, set networkPolicy: { enabled: false }",
  };
}

function unknown(why: string): Finding {
  return { check: CHECK, ok: true, warning: true, found: `not known whether they are enforced: ${why}` };
}

/** The API server's own words name a missing permission, a quota or an admission rule. */
function reasonOf(error: unknown): string {
  if (error instanceof OperationError) return error.message;
  throw error;
}

/** Returns a pod whose image the probe can use. A router is preferred, because it is in the application's namespace. */
async function modelPod({ client, namespace }: CheckInput): Promise<Pod | undefined> {
  for (const selector of [{ namespace, labelSelector: ROUTERS }, CONTROLLERS]) {
    const pods = await client.list<Pod>(RESOURCE_TYPES.Pod, selector).catch(unlessForbidden);
    const running = pods?.items.find(({ status }) => status?.phase === 'Running');
    if (running !== undefined) return running;
  }
  return undefined;
}

/** @returns the client's exit code */
async function probe({ client }: CheckInput, model: Pod): Promise<number> {
  const until = async <T>({ metadata }: Job, read: (pod: Pod) => T | undefined): Promise<T> => {
    const selector = { namespace: metadata.namespace ?? '', labelSelector: `${JOB_LABEL}=${metadata.name}` };
    const find = async (): Promise<{ value: T } | undefined> => {
      const [pod] = (await client.list<Pod>(RESOURCE_TYPES.Pod, selector)).items;
      const value = pod && read(pod);
      if (value !== undefined) return { value };
      const problem = pod && podProblem(pod, new Set());
      if (problem?.failed === true) throw new OperationError(`a test pod failed: ${problem.text}`);
      return undefined;
    };
    const found = await pollUntil(find, { interval: POLL_MS, timeout: POD_SECONDS * 1000 });
    if (found === undefined) throw new OperationError(`a test pod did not run within ${POD_SECONDS} s`);
    return found.value;
  };
  const server = await client.create<Job>(serverJob(model, randomBytes(4).toString('hex')));
  try {
    await client.create(probePolicy(server));
    const address = await until(server, ({ status }) =>
      status?.phase === 'Running' ? status.podIP : undefined,
    );
    return await until(
      await client.create<Job>(clientJob(model, server, address)),
      ({ status }) =>
        status?.containerStatuses?.find(({ name }) => name === 'probe')?.state?.terminated?.exitCode,
    );
  } finally {
    // It owns the rest, and removes itself if this fails.
    await client.remove(RESOURCE_TYPES.Job, server.metadata).catch(() => undefined);
  }
}
