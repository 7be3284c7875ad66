/**
 * Handoff with many live sessions: scale up, scale down, restart all instances, kill one, and kill another once the
 * session replicas are restored. `HOLDFAST_SESSIONS` sets the number of sessions. The test asserts that no session or
 * acknowledged write is lost, that nothing runs twice, and that only requests in flight on a killed instance fail.
 * Later requests must be held, not rejected. Latencies are reported but not asserted.
 */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { statusWhen } from '@holdfast/machine/testing/running-services';
import { eventually } from '@holdfast/router/testing/haproxy';
import { wasTurnedAway } from './note-load.ts';
import { assertNothingLost, everybodyServed, isWhole, pidOf, underLoad, type Scene } from './notes-app.ts';

const SESSIONS = Number(process.env['HOLDFAST_SESSIONS'] ?? 500);
/** Requests per second, over all users. */
const RATE = 400;
/** The baseline period before each change, in ms. */
const BEFORE_MS = 2_000;

/** Makes a change, waits until everything is healthy and every user has been served again, and reports the result. */
async function during(t: TestContext, { app, load }: Scene, change: () => Promise<string>): Promise<void> {
  const before = load.p99(Date.now() - BEFORE_MS, Date.now());
  const failed = load.failures.length;
  const began = Date.now();
  const what = await change();
  const { services } = await statusWhen(app, `${what} is over`, isWhole);
  const ended = Date.now();
  const p99 = load.p99(began, ended);
  const failures = load.failures.slice(failed);
  const inFlight = failures.filter((failure) => failure.status !== 503).length;
  t.diagnostic(
    `${what}: ${ended - began} ms to epoch ${services[0]?.epoch}; p99 ${before} ms before, ${p99} ms during ` +
      `(x ${(p99 / before).toFixed(1)}), longest ${load.latencies(began, ended).at(-1)} ms; ` +
      `failed: ${inFlight} broken off, ${failures.length - inFlight} refused`,
  );
  await everybodyServed(load, ended);
}

test(`${SESSIONS} sessions under load: scaled, restarted and killed, nothing is lost`, async (t) => {
  await using scene = await underLoad({ users: SESSIONS, think: (SESSIONS / RATE) * 1000 });
  const { app, load } = scene;
  await everybodyServed(load, Date.now());
  for (const args of [
    ['scale', 'notes=4'],
    ['scale', 'notes=2'],
    ['restart', 'notes'],
  ])
    await during(t, scene, async () => {
      await app.must(...args);
      return args.join(' ');
    });
  assert.deepEqual(load.failures, []);
  const kills: number[] = [];
  for (const nth of ['one', 'another'])
    await during(t, scene, async () => {
      const id = Object.keys(app.pids()).find((name) => name.startsWith('notes-')) ?? '';
      const pid = pidOf(app, id);
      process.kill(pid, 'SIGKILL');
      kills.push(Date.now());
      await eventually('somebody takes its place', () => ![undefined, pid].includes(app.pids()[id]));
      return `kill -9 of ${nth} instance`;
    });
  // A request may fail if it was on the instance or timed out waiting for a backup owner, but none may be rejected
  // without waiting.
  const turnedAway = load.failures.filter((failure) => kills.some((at) => wasTurnedAway(failure, at)));
  assert.deepEqual(turnedAway, []);
  await assertNothingLost(scene);
});
