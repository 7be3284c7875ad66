/**
 * Measures how long an owner table takes to reach every router on Kubernetes while `login` is scaled: from the API
 * server's watch event until all routers report its epoch.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { RESOURCE_TYPES, type KubeObject } from '@holdfast/kube';
import { Informer } from '@holdfast/kube/controllers';
import { namesOf, type Pod } from '@holdfast/kubernetes/drills';
import { routerStates, tokenSecret, type RouterStates, type Secret } from '@holdfast/kubernetes/testing';
import { decodeTableText } from '@holdfast/router/plan';
import type { Community } from '../e2e/kubernetes/support/community.ts';

const APP = 'community';
const SERVICE = 'login';
const COUNTS = [3, 2, 3, 2];
const POLL = 5;
/** The benchmark fails if a table is not active within this many ms. */
const ACTIVE_WITHIN = 30_000;

interface ConfigMap extends KubeObject {
  readonly data?: Readonly<Record<string, string>>;
}

/** Returns the ms until each table, or a later one, was active on every router. */
export async function timesUntilActive(app: Community): Promise<number[]> {
  const end = new AbortController();
  const problems: unknown[] = [];
  const { client, namespace } = app;
  const owners = new Informer<ConfigMap>(client, {
    type: RESOURCE_TYPES.ConfigMap,
    namespace,
    fieldSelector: `metadata.name=${namesOf(APP).owners(SERVICE)}`,
    random: Math.random,
    onError: (error) => problems.push(error),
  });
  const routers = await app.pods('router');
  const secret = await app.get<Secret>(RESOURCE_TYPES.Secret, tokenSecret(APP));
  const states = routerStates(routers, secret);
  const waits: Promise<number>[] = [];
  let known = 0;
  owners.onChange((_key, map) => {
    const text = map?.data?.['table'];
    const epoch = text === undefined ? 0 : decodeTableText(text).epoch;
    if (owners.hasSynced && epoch > known) {
      const wait = untilActive(states, routers, epoch);
      // The error is reported by `Promise.all` below.
      wait.catch(() => undefined);
      waits.push(wait);
    }
    known = Math.max(known, epoch);
  });
  void owners.start(end.signal);
  try {
    await owners.synced;
    for (const count of COUNTS) {
      await app.scale({ [SERVICE]: count });
      await app.quiet();
    }
    if (waits.length === 0) throw new AggregateError(problems, 'no owner table was published');
    return await Promise.all(waits);
  } finally {
    end.abort();
  }
}

/** @throws if a router does not report the epoch in time */
async function untilActive(states: RouterStates, routers: readonly Pod[], epoch: number): Promise<number> {
  const begun = performance.now();
  for (;;) {
    const asked = await Promise.all(routers.map((router) => states.state(router)));
    const waited = performance.now() - begun;
    if (asked.every((state) => (state?.services[SERVICE]?.epoch ?? 0) >= epoch)) return waited;
    if (waited > ACTIVE_WITHIN) throw new Error(`epoch ${epoch} is not active on every router`);
    await sleep(POLL);
  }
}
