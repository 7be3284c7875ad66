/**
 * A journey is one cluster on which scenarios run in turn. What several of them need is `Shared`: it starts when the first
 * one asks for it, so any scenario can run alone. After each scenario the cluster must be as it was when the latest shared
 * installation had started. Otherwise that scenario fails, and the next one gets a new cluster.
 */
import assert from 'node:assert/strict';
import { after, afterEach, describe, it, type TestContext } from 'node:test';
import { inspect, isDeepStrictEqual } from 'node:util';
import { until } from '@holdfast/testing/until';
import { clusterState, type ClusterState } from './cluster-state.ts';
import { buildImages, startCluster, type ClusterOptions } from './cluster.ts';
import { installOn } from './holdfast.ts';

/** Declares tests and their hooks. What it puts into `resources` is disposed after them, also if they fail. */
export type Scenario = (resources: AsyncDisposableStack) => void;

export type Profile = Omit<ClusterOptions, 'images' | 'isFresh'>;

/** A node that has just returned, or a controller that was killed, may take this many ms to be ready. */
const RESTORED_WITHIN = 180_000;

interface Installation {
  readonly shared: Shared<unknown>;
  readonly value: unknown;
  readonly resources: AsyncDisposableStack;
  /** The cluster's settings when it had started. */
  readonly settings: ClusterState['settings'];
}

/** In the order in which they have started. The cluster is the first. */
const running: Installation[] = [];
let profile: Profile;
let observe: () => Promise<ClusterState>;

export class Shared<T> {
  readonly #start: (resources: AsyncDisposableStack) => Promise<T>;

  constructor(start: (resources: AsyncDisposableStack) => Promise<T>) {
    this.#start = start;
  }

  /** A scenario calls this before it changes anything, or its own changes would count as part of the installation. */
  async get(): Promise<T> {
    const found = running.find(({ shared }) => shared === this);
    if (found !== undefined) return found.value as T;
    await using resources = new AsyncDisposableStack();
    const value = await this.#start(resources);
    const { settings } = await observe();
    running.push({ shared: this, value, settings, resources: resources.move() });
    return value;
  }

  /** Removes it, with all that has started since. A scenario may do so if undoing its changes costs as much as a new one. */
  async end(): Promise<void> {
    const index = running.findIndex(({ shared }) => shared === this);
    if (index < 0) return;
    await using ending = new AsyncDisposableStack();
    for (const { resources } of running.splice(index)) ending.use(resources);
  }
}

/** The journey's cluster, which has no Holdfast until a scenario asks for `sharedHoldfast`. */
export const sharedCluster = new Shared(async (resources) => {
  const cluster = resources.use(
    await startCluster({ ...profile, images: await buildImages(), isFresh: true }),
  );
  observe = () => clusterState(cluster, profile);
  return cluster;
});

export const sharedHoldfast = new Shared(async (resources) => {
  const holdfast = await installOn(await sharedCluster.get());
  resources.defer(() => holdfast.client.close());
  return holdfast;
});

/**
 * Declares the scenarios whose name contains one of the comma-separated parts of HOLDFAST_SCENARIO, or all of them.
 * @param groups scenarios by name. What a group shares besides the cluster and Holdfast ends with it, because idle pods use CPU too.
 */
export function journey(cluster: Profile, ...groups: readonly Readonly<Record<string, Scenario>>[]): void {
  profile = cluster;
  const parts = (process.env['HOLDFAST_SCENARIO'] ?? '').split(',');
  const names = groups.flatMap((group) => Object.keys(group));
  for (const part of parts.filter((one) => !names.some((name) => name.includes(one))))
    it('has the scenario', () => assert.fail(`none of these contains "${part}": ${names.join(', ')}`));
  for (const group of groups) {
    const chosen = Object.entries(group).filter(([name]) => parts.some((part) => name.includes(part)));
    for (const [index, [name, scenario]] of chosen.entries())
      describe(name, () => {
        const resources = new AsyncDisposableStack();
        afterEach((t) => showFailure(t as TestContext));
        scenario(resources);
        after(() => finish(resources, index === chosen.length - 1));
      });
  }
  after(() => sharedCluster.end());
}

/** The reporter prints errors only at the end, which may be half an hour away. */
function showFailure(t: TestContext): void {
  if (t.error !== null) t.diagnostic(inspect(t.error.cause ?? t.error));
}

async function finish(resources: AsyncDisposableStack, isLastOfGroup: boolean): Promise<void> {
  try {
    await resources.disposeAsync();
    await assertRestored();
    if (!isLastOfGroup) return;
    const first = running.find(({ shared }) => shared !== sharedCluster && shared !== sharedHoldfast);
    await first?.shared.end();
  } catch (error) {
    // Removing things from a broken cluster may fail too, which would hide the cause.
    await sharedCluster.end().catch(() => undefined);
    throw error;
  }
}

async function assertRestored(): Promise<void> {
  const latest = running.at(-1);
  if (latest === undefined) return;
  const expected: ClusterState = { settings: latest.settings, unready: [] };
  const isRestored = async (): Promise<boolean> => isDeepStrictEqual(await observe(), expected);
  // The assertion's message shows what differs.
  await until('the scenario has restored the cluster', RESTORED_WITHIN, isRestored).catch(async () =>
    assert.deepEqual(await observe(), expected),
  );
}
