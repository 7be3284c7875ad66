/** Runs the virtual users in a pod of the application's cluster, and controls them through the API server. */
import { randomBytes } from 'node:crypto';
import { abortable } from '@holdfast/base';
import { client } from '@holdfast/base/calls';
import type { Target } from '@holdfast/client';
import type { KubeClient } from '@holdfast/kube';
import { namesOf, type AppObject } from '@holdfast/kubernetes/drills';
import type { App } from '@holdfast/spec';
import { Interrupted } from '../interrupted.ts';
import { CALL_TOKEN } from '../remote/calls-api.ts';
import type { LoadPodSettings, LoadPodCalls } from '../remote/load-pod-calls.ts';
import { resending } from '../remote/remote-calls.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { startLoadPod, type LoadPod } from './load-pod.ts';

const TOKEN_BYTES = 24;

export interface ClusterUsers extends Omit<LoadPodSettings, 'url'> {
  readonly client: KubeClient;
  readonly object: AppObject;
  readonly app: App;
}

export interface ClusterLoad {
  readonly calls: LoadPodCalls;
  /** The scenario as the pod runs it. */
  readonly scenario: Scenario;
  /** The node that the pod runs on. */
  readonly node: string | undefined;
}

/**
 * Starts the pod and calls `work` once the users exist in the database. However it ends, the users and the pod are
 * removed.
 */
export async function withClusterLoad<Result>(
  { scenario, isGuessed, ...cluster }: ClusterUsers,
  target: Target,
  work: (load: ClusterLoad) => Promise<Result>,
): Promise<Result> {
  target.notify('starting the pod that generates the load');
  if (scenario.note !== undefined) target.notify(scenario.note);
  const { interrupted, hurried } = target;
  const token = randomBytes(TOKEN_BYTES).toString('base64url');
  // Traffic inside the cluster is plain HTTP, even where real users get HTTPS.
  const play: LoadPodSettings = { scenario, isGuessed, url: `http://${namesOf(cluster.app.name).router}` };
  const files = { token, 'play.json': JSON.stringify(play) };
  const pod = await startLoadPod({ ...cluster, files, signal: interrupted }).catch((error: unknown) => {
    throw interrupted.aborted ? new Interrupted() : error;
  });
  try {
    const calls = client<LoadPodCalls>(
      resending((path, body) => pod.send(path, body, { [CALL_TOKEN]: token })),
    );
    return await withPodSession({ calls, pod, interrupted, hurried }, (load) => {
      target.notify(`scenario: ${load.scenario.source}`);
      return work(load);
    });
  } finally {
    await pod.remove();
  }
}

interface PodSession extends Pick<Target, 'interrupted' | 'hurried'> {
  readonly calls: LoadPodCalls;
  readonly pod: LoadPod;
}

async function withPodSession<Result>(
  { calls, pod, interrupted, hurried }: PodSession,
  work: (load: ClusterLoad) => Promise<Result>,
): Promise<Result> {
  // This call is polled continuously, which also tells the pod that its client is still alive.
  const over = calls.over();
  over.catch(() => undefined);
  const finish = (): void => void calls.finish().catch(() => undefined);
  interrupted.addEventListener('abort', finish);
  try {
    const scenario = await calls.begin();
    const result = await work({ calls, scenario, node: pod.node });
    finish();
    await over;
    return result;
  } catch (error) {
    // After an interrupt, the error only says that the last call was cancelled.
    throw interrupted.aborted ? new Interrupted() : error;
  } finally {
    interrupted.removeEventListener('abort', finish);
    finish();
    // A second Ctrl-C does not wait for the users to log out. The pod finishes that by itself.
    await abortable(over, hurried).catch(() => undefined);
  }
}
