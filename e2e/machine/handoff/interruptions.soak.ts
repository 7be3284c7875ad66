/**
 * Handoffs that are interrupted by real processes dying or freezing while slots move. The source, the target, the
 * controller and the router each get SIGKILL and SIGSTOP in turn, at a moment that depends on the seed. `HOLDFAST_CUTS`
 * sets the number of interruptions and `HOLDFAST_SEED` selects them. After each one every slot has one owner, and at
 * the end no acknowledged write is lost.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import type { Status } from '@holdfast/engine/status';
import { statusWhen } from '@holdfast/machine/testing/running-services';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { assertNothingLost, everybodyServed, isWhole, pidOf, underLoad } from './notes-app.ts';

const CUTS = Number(process.env['HOLDFAST_CUTS'] ?? 2);
const SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
const VICTIMS = ['source', 'target', 'controller', 'router'] as const;
const SIGNALS = ['SIGKILL', 'SIGSTOP'] as const;
/** Scaling from two to three instances takes about this many ms on an idle machine. */
const CHANGE_MS = 400;
/** In ms. This is longer than the 3 s after which an unresponsive instance is replaced. */
const STANDS_STILL_MS = 4_500;

interface Cut {
  readonly victim: (typeof VICTIMS)[number];
  readonly signal: (typeof SIGNALS)[number];
  /** The delay after slots start to move, in ms. */
  readonly after: number;
}

/** Returns the nth interruption of a run. All victims and signals take turns, starting from the seed. */
function cutOf(n: number): Cut {
  const kind = n * 5 + SEED;
  const victim = VICTIMS[kind % VICTIMS.length] ?? 'source';
  const signal = SIGNALS[Math.floor(kind / VICTIMS.length) % SIGNALS.length] ?? 'SIGKILL';
  // The fractional parts of multiples of an irrational number are spread evenly.
  return { victim, signal, after: CHANGE_MS * ((kind * Math.SQRT2) % 1) };
}

test(`interrupted handoffs lose nothing: ${CUTS} cuts from seed ${SEED} on`, async (t) => {
  await using scene = await underLoad({ users: 150, think: 500 });
  const { app, load } = scene;
  for (let n = 0; n < CUTS; n += 1) {
    const cut = cutOf(n);
    const ids = new Set(instancesOf(await app.status()).map(({ id }) => id));
    const before = load.failures.length;
    const { services } = await app.status();
    const scaling = app.start(['scale', 'notes=3', '--no-wait']);
    await statusWhen(
      app,
      'slots move',
      (status) => (status.services[0]?.epoch ?? 0) > (services[0]?.epoch ?? 0),
    );
    await delay(cut.after);
    await strike(app, cut, ids);
    await scaling.result;
    const status = await statusWhen(app, 'there are three, and copies of all', (status) => {
      const instances = instancesOf(status);
      return isWhole(status) && instances.length === 3 && instances.every(({ share }) => (share ?? 0) > 0.3);
    });
    const shares = instancesOf(status).map(({ share }) => share ?? 0);
    assert.ok(Math.abs(shares.reduce((sum, share) => sum + share, 0) - 1) < 1e-9, 'each slot has one owner');
    await everybodyServed(load, Date.now());
    t.diagnostic(
      `${cut.signal} of the ${cut.victim} ${cut.after.toFixed()} ms after slots began to move: ` +
        `${load.failures.length - before} requests failed`,
    );
    await app.must('scale', 'notes=2');
    await statusWhen(app, 'there are two again', isWhole);
  }
  await assertNothingLost(scene);
});

type Instances = Status['services'][number]['instances'];

function instancesOf({ services }: Status): Instances {
  return services[0]?.instances ?? [];
}

/** @param old the instances that hand slots off */
async function strike(app: AppFolder, { victim, signal }: Cut, old: ReadonlySet<string>): Promise<void> {
  if (victim === 'controller') return strikeController(app, signal);
  const id = victim === 'router' ? 'router' : instanceOf(app, victim, old);
  const pid = pidOf(app, id);
  process.kill(pid, signal);
  if (signal === 'SIGKILL')
    return eventually(`another ${id} runs`, () => ![undefined, pid].includes(app.pids()[id]));
  await wakeLater(pid);
}

async function strikeController(app: AppFolder, signal: Cut['signal']): Promise<void> {
  if (signal === 'SIGKILL') {
    await app.killController();
    await app.must('up', '--detach');
    return;
  }
  const pid = app.controllerPid();
  assert.ok(pid !== undefined);
  process.kill(pid, signal);
  await wakeLater(pid);
}

/** Resumes a stopped process after the others have carried on without it. */
async function wakeLater(pid: number): Promise<void> {
  try {
    await delay(STANDS_STILL_MS);
  } finally {
    process.kill(pid, 'SIGCONT');
  }
}

function instanceOf(app: AppFolder, victim: 'source' | 'target', old: ReadonlySet<string>): string {
  const ids = Object.keys(app.pids()).filter((id) => id.startsWith('notes-'));
  const found = ids.find((id) => old.has(id) === (victim === 'source'));
  if (found === undefined) throw new Error(`there is no ${victim} among ${ids.join()}`);
  return found;
}
