/** Releases whose versions must not overlap, on the simulated cluster, while two controllers are killed, frozen and cut off. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { valueAt } from '@holdfast/base';
import { inSoak } from '@holdfast/testing/soak';
import { ANNOTATIONS, SERVICE_LABEL } from '../../src/platform/objects/names.ts';
import { decodeStructure } from '../../src/platform/routers/published-structure.ts';
import { disturb, disturbance } from './disturbance.ts';
import { APP, Simulation, specOf } from './simulation.ts';

const FIRST_SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
const faults = disturbance.filter(({ act }) => act !== 'release' && act !== 'lose');

function specWith(number: number, keys: object = {}, kind: 'good' | 'never-ready' = 'good'): object {
  const spec = specOf({ number, kind, files: 1, more: false }) as { services: Record<string, object> };
  for (const service of Object.values(spec.services)) Object.assign(service, keys);
  return spec;
}

async function release(
  simulation: Simulation,
  spec: object,
  recreate?: string,
  seed?: number,
): Promise<void> {
  const app = simulation.api.get('App', { name: APP });
  if (app === undefined || recreate === undefined) simulation.want(spec);
  else
    simulation.api.change(app, {
      spec,
      metadata: { ...app.metadata, annotations: { [ANNOTATIONS.recreate]: recreate } },
    });
  if (seed === undefined) return simulation.settle();
  for (let turn = 0; turn < 12; turn += 1) {
    await disturb(simulation, await fc.sample(faults, { seed: seed * 100 + turn, numRuns: 4 }));
    await disturb(simulation, [{ act: 'round', who: 0, hears: simulation.kinds }, { act: 'tick' }]);
  }
  await simulation.settle();
}

interface SimulatedPod {
  readonly service: string;
  readonly version: string;
  readonly isReady: boolean;
}

/** Replays the writes from `from` on, and returns the pods and the closed services after each. */
function moments({ api }: Simulation, from = 0): { pods: SimulatedPod[]; closed: readonly string[] }[] {
  const pods = new Map<string, SimulatedPod>();
  let closed: readonly string[] = [];
  const all = api.history.map(({ kind, name, object }) => {
    if (name === `${APP}-routing`)
      closed = decodeStructure(String(valueAt(object, 'data', 'structure'))).closed?.services ?? [];
    const service = valueAt(object, 'metadata', 'labels', SERVICE_LABEL);
    if (kind === 'Pod' && typeof service !== 'string') pods.delete(name);
    if (kind === 'Pod' && typeof service === 'string')
      pods.set(name, {
        service,
        version: String(valueAt(object, 'spec', 'containers', '0', 'image')).replace(/^.*:/, ''),
        isReady:
          valueAt(object, 'status', 'conditions', '0', 'status') === 'True' &&
          valueAt(object, 'metadata', 'deletionTimestamp') === undefined,
      });
    return { pods: [...pods.values()], closed };
  });
  return all.slice(from);
}

/** Returns whether two versions ever ran at once, and whether a service without a ready pod ever took requests. */
function seen(simulation: Simulation, from: number): { overlap: boolean; failures: boolean } {
  const all = moments(simulation, from);
  return {
    overlap: all.some(({ pods }) => new Set(pods.map(({ version }) => version)).size > 1),
    failures: all.some(({ pods, closed }) =>
      ['login', 'pages'].some(
        (name) => !closed.includes(name) && !pods.some(({ service, isReady }) => service === name && isReady),
      ),
    ),
  };
}

function outcome(simulation: Simulation): unknown[] {
  const { pods = [], closed } = moments(simulation).at(-1) ?? {};
  return [pods.map(({ version, isReady }) => isReady && version), closed];
}

const running = (version: string): unknown[] => [Array.from({ length: 4 }, () => version), []];
const CLEAN = { overlap: false, failures: false };

for (let seed = FIRST_SEED; seed < FIRST_SEED + inSoak(15, 1); seed += 1)
  test(`a release without overlap and its rollback have none, and the next release is a rolling one (seed ${seed})`, async () => {
    const simulation = new Simulation();
    await release(simulation, specWith(1));
    const from = simulation.api.history.length;
    await release(simulation, specWith(2, { changesSchema: true }, 'never-ready'), 'upgrade', seed);
    assert.match(simulation.condition('RolledBack')?.message ?? '', /needs --recreate again/);
    assert.deepEqual([seen(simulation, from), outcome(simulation)], [CLEAN, running('1.1')]);

    // The request holds until a release has succeeded, and replaces the canary.
    await release(simulation, specWith(3, { rollout: { steps: [10], pauseAt: [10] } }), 'upgrade', seed);
    assert.deepEqual([seen(simulation, from), outcome(simulation)], [CLEAN, running('3.1')]);

    await release(simulation, specWith(4), 'upgrade');
    assert.deepEqual(
      [seen(simulation, from), outcome(simulation)],
      [{ ...CLEAN, overlap: true }, running('4.1')],
    );
  });

test('one pod of a service that changes its schema starts first, at the installation and in every release', async () => {
  const mostAtFirst = async (keys: object): Promise<number[]> => {
    const simulation = new Simulation();
    await release(simulation, specWith(1, keys));
    await release(simulation, specWith(2, { ...keys, instances: { min: 5 } }));
    await release(simulation, specWith(3, { ...keys, instances: { min: 5 } }), 'upgrade');
    assert.equal(simulation.condition('Ready')?.status, 'True');
    return ['1.1', '2.1', '3.1'].map((version) => {
      const counts = moments(simulation)
        .map(({ pods }) => pods.filter((pod) => pod.service === 'pages' && pod.version === version))
        .filter((pods, at, all) =>
          all.slice(0, at + 1).every((earlier) => earlier.every(({ isReady }) => !isReady)),
        )
        .map((pods) => pods.length);
      return Math.max(...counts);
    });
  };
  assert.deepEqual(await mostAtFirst({ changesSchema: true }), [1, 1, 1]);
  assert.notDeepEqual(await mostAtFirst({}), [1, 1, 1]);
});
