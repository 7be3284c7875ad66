/** Jobs of migrations whose pods can't start, on a simulated cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeClient, ObjectRef, ResourceType } from '@holdfast/kube';
import { BROKEN } from '../../test/simulation/simulated-kubernetes.ts';
import { APP, releaseOf, Simulation, type Release } from '../../test/simulation/simulation.ts';
import { ownerOf, type Manifest } from '../platform/objects/manifest.ts';
import { retryMigrations } from './retry-migrations.ts';

const RELEASES = [1, 2, 3].map((n): Release => ({ number: n, kind: 'good', files: n, more: false }));
const [FIRST, SECOND, THIRD] = RELEASES as [Release, Release, Release];
const WAY_OUT =
  "which can't start \\(migrate: ImagePullBackOff: no such image\\)\\. .*: holdfast migrate run";

/** Runs rounds until the controller makes a new Job of this kind. The pod of that Job finds no image. */
async function untilStuck(simulation: Simulation, kind: 'migrate' | 'contract'): Promise<Manifest> {
  const { api, controllers } = simulation;
  const isNew = ({ metadata, status }: Manifest): boolean =>
    metadata.name.startsWith(`${APP}-${kind}-`) && status === undefined;
  for (let round = 0; round < 60; round += 1) {
    controllers[0]?.catchUp();
    await controllers[0]?.round();
    const job = api.all('Job').find(isNew);
    if (job !== undefined) {
      api.create(waitingPod(job));
      // The simulated Kubernetes leaves a Job alone that has a status and is not active.
      return api.change(job, { status: {} });
    }
    simulation.tick();
  }
  assert.fail(`no new Job ${kind}`);
}

function waitingPod(job: Manifest): Manifest {
  const { name, namespace = '' } = job.metadata;
  const labels = { ...job.metadata.labels, 'batch.kubernetes.io/job-name': name };
  const state = { waiting: { reason: 'ImagePullBackOff', message: 'no such image' } };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: `${name}-pod`, namespace, labels, ownerReferences: [ownerOf(job)] },
    spec: { containers: [{ name: 'migrate', image: BROKEN }] },
    status: {
      phase: 'Pending',
      containerStatuses: [{ name: 'migrate', ready: false, restartCount: 0, state }],
    },
  };
}

/** What `holdfast migrate run` does. */
function migrateRun({ api }: Simulation): Promise<number> {
  const client = {
    list: ({ kind }: ResourceType) => Promise.resolve({ items: api.all(kind) }),
    remove: ({ kind }: ResourceType, ref: ObjectRef) => Promise.resolve(api.remove(kind, ref)),
  };
  return retryMigrations(client as unknown as KubeClient, { namespace: 'default', name: APP }, api.now);
}

/** The first release runs, a Job of the second one can't start, and the user deploys the third one. */
async function heldUpBy(kind: 'migrate' | 'contract'): Promise<Simulation> {
  const simulation = new Simulation();
  simulation.release(FIRST);
  await simulation.settle();
  simulation.release(SECOND);
  await untilStuck(simulation, kind);
  simulation.release(THIRD);
  // The new spec replaces the Job, but the contract is still due.
  if (kind === 'contract') await untilStuck(simulation, kind);
  await simulation.settle();
  return simulation;
}

const active = ({ memory }: Simulation): Release => releaseOf(memory.inForce, RELEASES);

test("a release that waits for a contract that can't start reports it; `migrate run` replaces the Job and skips nothing", async () => {
  const simulation = await heldUpBy('contract');
  assert.match(simulation.condition('Ready')?.message ?? '', new RegExp(`active release, ${WAY_OUT}`));
  assert.equal(await migrateRun(simulation), 1);
  await untilStuck(simulation, 'contract');
  await simulation.settle();
  assert.equal(active(simulation), SECOND, "the new Job can't start either");
  assert.ok(!simulation.kubernetes.migrated.has('files:3'));
  assert.equal(await migrateRun(simulation), 1);
  await simulation.settle();
  assert.equal(active(simulation), THIRD);
});

test("a new release replaces an abandoned release's Job that can't start", async () => {
  const simulation = await heldUpBy('migrate');
  assert.equal(active(simulation), THIRD);
  assert.ok(!simulation.kubernetes.migrated.has('files:2'));
  assert.equal(await migrateRun(simulation), 0, 'Jobs that are complete stay');
});
