/**
 * `holdfast wait` waits until an App is ready at its current generation. It is meant for a Helm hook Job, and needs
 * permission to get that one App only.
 */
import { OperationError } from '../base/errors.ts';
import { sleep } from '../base/sleep.ts';
import { inClusterConnection } from '../kube/connection.ts';
import { KubeClient } from '../kube/kube-client.ts';
import { isForbidden, KubeUnreachable } from '../kube/kube-error.ts';
import { RESOURCE_TYPES } from '../kube/kube-object.ts';
import type { AppObject } from '../platform/kubernetes/observe/kinds.ts';
import { requireAppType, type AppRef } from '../client/kubernetes/app-access.ts';
import { MANAGER } from '../client/kubernetes/field-managers.ts';
import { readinessOf, type Readiness } from '../platform/kubernetes/observe/readiness.ts';
import { clusterOf, type Cluster } from './cluster-place.ts';
import { durationOf } from './duration-option.ts';
import { print, printJson } from './output.ts';
import type { CommonOptions, VerbContext } from './verb.ts';
import { version } from '../base/own-build.ts';

export interface WaitOptions extends CommonOptions {
  /** The name of the App. */
  readonly appResource: string;
  /** A duration such as `10m`. */
  readonly timeout: string;
}

/** The polling interval, in ms. */
const PACE = 500;
/** A new RBAC binding takes up to this many ms to reach every API server. */
const RIGHTS_KNOWN = 60_000;

/** @returns 0 when it is ready. @throws OperationError with the reason when it will not be, or not in time */
export async function wait(options: WaitOptions, context: VerbContext): Promise<number> {
  const limit = AbortSignal.timeout(durationOf('--timeout', options.timeout));
  const { client, namespace } = await connected(options, context);
  const ref = { namespace, name: options.appResource };
  const quit = AbortSignal.any([limit, context.interrupted]);
  const rightsKnown = AbortSignal.timeout(RIGHTS_KNOWN);
  let told = '';
  while (!quit.aborted) {
    const { state, message } = await look(client, ref, { quit, rightsKnown });
    if (state === 'ready') return done(options, context);
    if (state === 'stalled') throw new OperationError(message);
    if (message !== told) print(context, message);
    told = message;
    await sleep(PACE, quit);
  }
  const why = context.interrupted.aborted ? 'ended by a signal' : `not ready within ${options.timeout}`;
  throw new OperationError(`${ref.name} is ${why}: ${told}`);
}

function done(options: WaitOptions, context: VerbContext): number {
  if (options.json === true) printJson(context, { name: options.appResource, ready: true });
  else print(context, `${options.appResource} is ready`);
  return 0;
}

interface Patience {
  readonly quit: AbortSignal;
  /** Aborted once a denied request can no longer be blamed on RBAC propagation. */
  readonly rightsKnown: AbortSignal;
}

async function look(client: KubeClient, ref: AppRef, { quit, rightsKnown }: Patience): Promise<Readiness> {
  try {
    const object = await client.get<AppObject>(RESOURCE_TYPES.App, ref, quit).catch(requireAppType);
    if (object !== undefined) return readinessOf(object);
    return { state: 'waiting', message: `there is no App ${ref.name} in ${ref.namespace} yet` };
  } catch (error) {
    if (quit.aborted) return { state: 'waiting', message: 'its App was being read' };
    const mayPass = error instanceof KubeUnreachable || (isForbidden(error) && !rightsKnown.aborted);
    if (mayPass) return { state: 'waiting', message: error.message };
    throw error;
  }
}

async function connected(options: WaitOptions, context: VerbContext): Promise<Cluster> {
  if (options.context !== undefined) return clusterOf(options, context);
  const connection = await inClusterConnection(context.env);
  const client = new KubeClient(connection, { userAgent: `holdfast/${version()}`, manager: MANAGER });
  return { client, namespace: options.namespace ?? client.namespace };
}
