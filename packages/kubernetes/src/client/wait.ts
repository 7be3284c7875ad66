/** Waits for an App to become ready. It needs permission to get that one App, and nothing else. */
import { OperationError, pollUntil } from '@holdfast/base';
import { onPlatform, type Target } from '@holdfast/client';
import { awaitsInitialData } from '@holdfast/client/database';
import { isForbidden, KubeUnreachable, RESOURCE_TYPES, type KubeClient } from '@holdfast/kube';
import type { AppObject } from '../platform/observe/kinds.ts';
import { readinessOf, type Readiness } from '../platform/observe/readiness.ts';
import { requireAppType, type AppRef } from './app-access.ts';
import { connectCluster, connectFromPod, findClusterApp } from './connection.ts';
import { statusOfApp } from './app-status.ts';
import { helmTimeout, longestWaitOfSpec } from './longest-wait.ts';
import { unadoptedRelease } from '../platform/state/helm-release.ts';

/** The polling interval, in ms. */
const PACE = 500;

/** A new RBAC binding takes up to this many ms to reach every API server. */
const RBAC_DELAY = 60_000;

interface Deadlines {
  readonly quit: AbortSignal;
  /** Aborted once a denied request can no longer be blamed on RBAC propagation. */
  readonly rbacSettled: AbortSignal;
}

async function readiness(
  client: KubeClient,
  ref: AppRef,
  { quit, rbacSettled }: Deadlines,
): Promise<Readiness & { readonly lacksData?: boolean; readonly spec?: unknown }> {
  try {
    const object = await client.get<AppObject>(RESOURCE_TYPES.App, ref, quit).catch(requireAppType);
    if (object !== undefined)
      return {
        ...readinessOf(object),
        lacksData: awaitsInitialData(statusOfApp(object)),
        spec: unadoptedRelease(object)?.spec ?? object.spec,
      };
    return { state: 'waiting', message: `there is no App ${ref.name} in ${ref.namespace} yet` };
  } catch (error) {
    if (quit.aborted) return { state: 'waiting', message: 'its App was being read' };
    const mayPass = error instanceof KubeUnreachable || (isForbidden(error) && !rbacSettled.aborted);
    if (mayPass) return { state: 'waiting', message: error.message };
    throw error;
  }
}

export interface WaitRequest {
  readonly quit: AbortSignal;
  /** Receives each new reason why the App is not ready. */
  readonly onChange: (reason: string) => void;
  /** Also stop when the time that the App's spec allows is over. */
  readonly hasOwnLimit?: boolean;
  /** Also stop when a new database waits for its initial data, which the caller cannot import. */
  readonly untilInitialData?: boolean | undefined;
}

/**
 * Without a context it uses the service account of the pod that it runs in.
 *
 * @param named the App; the default is the one that the file names
 * @returns the App's name, with the last reason if `quit` is aborted first
 * @throws OperationError when the App has stalled
 */
export async function waitForApp(
  target: Target,
  named: string | undefined,
  { quit: interrupted, onChange, hasOwnLimit = false, untilInitialData = false }: WaitRequest,
): Promise<{ readonly name: string; readonly reason?: string; readonly lacksData?: boolean }> {
  const { client, namespace } = await onPlatform(target, {
    machine: () => connectFromPod(target),
    cluster: () => connectCluster(target),
  });
  const name = named ?? (await findClusterApp(target, { client, namespace })).ref.name;
  const overdue = new AbortController();
  const quit = AbortSignal.any([interrupted, overdue.signal]);
  let limit: NodeJS.Timeout | undefined;
  const deadlines = { quit, rbacSettled: AbortSignal.timeout(RBAC_DELAY) };
  let reason = '';
  const outcome = async (): Promise<{ lacksData: boolean } | false> => {
    const {
      state,
      message,
      lacksData = false,
      spec,
    } = await readiness(client, { namespace, name }, deadlines);
    if (state === 'stalled') throw new OperationError(message);
    if (state === 'ready' || (lacksData && untilInitialData)) return { lacksData };
    if (hasOwnLimit && limit === undefined && spec !== undefined) {
      const seconds = longestWaitOfSpec(spec);
      onChange(
        `${name} may take up to ${seconds / 60} minutes. To wait that long, Helm needs --timeout ${helmTimeout(seconds)}`,
      );
      limit = setTimeout(() => overdue.abort(), seconds * 1_000).unref();
    }
    if (message !== reason) onChange(message);
    reason = message;
    return false;
  };
  return { name, ...((await pollUntil(outcome, { interval: PACE, signal: quit })) ?? { reason }) };
}
