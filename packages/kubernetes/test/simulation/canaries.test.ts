/** Canary releases on the simulated cluster, while two controllers are killed, frozen and cut off. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { valueAt } from '@holdfast/base';
import { decodeStructure } from '../../src/platform/routers/published-structure.ts';
import { inSoak } from '@holdfast/testing/soak';
import { disturb, disturbance } from './disturbance.ts';
import { APP, Simulation, specOf } from './simulation.ts';
import { digest } from '../../src/platform/objects/manifest.ts';
import { ANNOTATIONS } from '../../src/platform/objects/names.ts';

const FIRST_SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
const GOOD = 2;
const BAD = 3;
const faults = disturbance.filter(({ act }) => act !== 'release' && act !== 'lose');

function specWith(number: number, rollout: object | undefined): object {
  const spec = specOf({ number, kind: 'good', files: number, more: false }) as {
    services: Record<string, object>;
  };
  for (const service of Object.values(spec.services)) Object.assign(service, rollout && { rollout });
  return spec;
}

const isNew = (pod: unknown): boolean =>
  !String(valueAt(pod, 'spec', 'containers', '0', 'image')).endsWith(':1.1');

/** Every pod gets 50 requests a second, and those of the bad release fail half of them. */
function addTraffic({ api, routers }: Simulation): void {
  const began = api.now;
  routers.probes = {
    smoke: () => assert.fail('there are no smoke requests'),
    async counters() {
      const requests = (api.now - began) / 20;
      const servers = api.all('Pod').map((pod) => {
        const isBad = valueAt(pod, 'spec', 'containers', '0', 'image') === `pages:${BAD}.${BAD}`;
        return [
          `${pod.metadata.labels?.['holdfast.dev/service']}:${pod.metadata.name}`,
          { requests, errors: isBad ? requests / 2 : 0, unanswered: 0, abandoned: 0, open: 0 },
        ] as const;
      });
      return [{ worker: 'one', servers: Object.fromEntries(servers), latency: {}, outcomes: {} }];
    },
  };
}

/** Replays every write, and returns the successive percentages of the users of `pages` that had the new version. */
function exposure({ api }: Simulation): (number | 'mixed')[] {
  const pods = new Map<string, boolean>();
  const shares = [] as (number | 'mixed')[];
  let structure: string | undefined;
  for (const { kind, name, object } of api.history) {
    if (name === `${APP}-routing`) structure = valueAt(object, 'data', 'structure') as string;
    if (kind === 'Pod' && name.startsWith(`${APP}-pages`)) {
      if (
        valueAt(object, 'status', 'conditions', '0', 'status') === 'True' &&
        valueAt(object, 'metadata', 'deletionTimestamp') === undefined
      )
        pods.set(name, isNew(object));
      else pods.delete(name);
    }
    const share = structure === undefined ? undefined : shareOf(structure, pods);
    if (share !== undefined && share !== shares.at(-1)) shares.push(share);
  }
  return shares;
}

function shareOf(structure: string, pods: ReadonlyMap<string, boolean>): number | 'mixed' | undefined {
  const { balanced = [...pods.keys()], canary } =
    decodeStructure(structure).backends.find(({ service }) => service === 'pages')?.split ?? {};
  const versions = new Set(balanced.flatMap((name) => pods.get(name) ?? []));
  if (versions.size === 2) return 'mixed';
  return versions.has(true) ? 100 : (canary?.share ?? (versions.size === 0 ? undefined : 0));
}

async function released(seed: number, number: number, rollout?: object): Promise<Simulation> {
  const simulation = new Simulation();
  addTraffic(simulation);
  simulation.want(specWith(1, undefined));
  await simulation.settle();
  simulation.want(specWith(number, rollout));
  const isChanging = (): boolean =>
    ['Ready', 'RolledBack'].every((type) => simulation.condition(type)?.status !== 'True');
  // The calm ticks between the faults let the release reach every one of its steps.
  for (let turn = 0; turn < 60 && (turn === 0 || isChanging()); turn += 1) {
    if (turn < 25)
      await disturb(simulation, await fc.sample(faults, { seed: seed * 100 + turn, numRuns: 4 }));
    for (let calm = 0; calm < 4; calm += 1)
      await disturb(simulation, [{ act: 'round', who: 0, hears: simulation.kinds }, { act: 'tick' }]);
  }
  await simulation.settle();
  return simulation;
}

const ROLLOUT = { steps: [10, 50], hold: '6s' };

for (let seed = FIRST_SEED; seed < FIRST_SEED + inSoak(15, 1); seed += 1)
  test(`users only move forward to a good version, and a bad one stays in its first step (seed ${seed})`, async () => {
    const good = await released(seed, GOOD, ROLLOUT);
    const bad = await released(seed, BAD, ROLLOUT);
    assert.deepEqual([exposure(good), good.condition('Ready')?.status], [[0, 10, 50, 100], 'True']);
    assert.deepEqual(exposure(bad), [0, 10, 0]);
    assert.match(bad.condition('RolledBack')?.message ?? '', /pages: the new version failed/);
    for (const { deployments } of [good, bad]) assert.equal(deployments.length, 3);
  });

test('a release ends the same way, in whichever reconciliation its controller is killed', async () => {
  const calm = { act: 'round', who: 0 } as const;
  for (const [number, expected] of [
    [GOOD, [0, 10, 50, 100]],
    [BAD, [0, 10, 0]],
  ] as const)
    for (let fatal = FIRST_SEED % inSoak(1, 9), turn = Infinity; fatal < turn; fatal += inSoak(1, 9)) {
      const simulation = new Simulation();
      addTraffic(simulation);
      simulation.want(specWith(1, undefined));
      await simulation.settle();
      simulation.want(specWith(number, ROLLOUT));
      const outcome = number === GOOD ? 'Ready' : 'RolledBack';
      for (turn = 0; turn === 0 || simulation.condition(outcome)?.status !== 'True'; turn += 1) {
        assert.ok(turn < 200, 'the release ends');
        const round = { ...calm, hears: simulation.kinds };
        // Each controller in this turn makes one write, and dies.
        const killed = Array.from({ length: turn === fatal ? 8 : 0 }, () => ({ ...round, dieAfter: 1 }));
        await disturb(simulation, [...killed, round, { act: 'tick' }]);
      }
      assert.deepEqual(exposure(simulation), expected, `killed in reconciliation ${fatal}`);
    }
});

test('without rollout, users reach both versions at random', async () => {
  assert.ok(exposure(await released(FIRST_SEED, GOOD)).includes('mixed'));
});

test('going back waits neither for a paused canary and its contract, nor for a canary of its own', async () => {
  const paused = { steps: [10], pauseAt: [10] };
  const simulation = new Simulation();
  addTraffic(simulation);
  const want = async (spec: object): Promise<void> => {
    simulation.want(spec);
    for (let turn = 0; turn < 35; turn += 1)
      await disturb(simulation, [{ act: 'round', who: 0, hears: simulation.kinds }, { act: 'tick' }]);
  };
  for (const number of [1, GOOD, 1]) await want(specWith(number, paused));
  assert.deepEqual([exposure(simulation), simulation.condition('Ready')?.status], [[0, 10, 0], 'True']);
  const app = simulation.api.get('App', { name: APP }) ?? assert.fail();
  const spec = specWith(4, paused);
  simulation.api.change(app, {
    metadata: { ...app.metadata, annotations: { [ANNOTATIONS.rollback]: digest(spec) } },
  });
  await want(spec);
  assert.deepEqual(simulation.memory.accepted, spec);
});
