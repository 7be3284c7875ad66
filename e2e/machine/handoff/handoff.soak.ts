/**
 * A service with handoff on a machine, under load while its instances are added, removed and killed. Each test
 * continues from the previous one. All assert that no acknowledged write is lost, that no request runs twice, and that
 * a request only fails if it was in flight on a killed instance or timed out waiting for a controller.
 */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { Explanation } from '@holdfast/router/tables';
import { statusWhen } from '@holdfast/machine/testing/running-services';
import { eventually } from '@holdfast/router/testing/haproxy';
import { inSoak, soak } from '@holdfast/testing/soak';
import { hasWaitedInVain, wasTurnedAway, type Failure } from './note-load.ts';
import {
  assertNothingLost,
  everybodyServed,
  isEvenOver,
  isWhole,
  pidOf,
  underLoad,
  type Scene,
} from './notes-app.ts';

const LOAD = inSoak({ users: 300, think: 300 }, { users: 40, think: 500 });
const ASKED = ['ann', 'bob', 'cleo', 'dan'];

describe('a service with handoff', () => {
  let scene: Scene;
  let failed = 0;
  before(async () => {
    scene = await underLoad(LOAD);
  });
  after(() => scene?.[Symbol.asyncDispose]());

  const explain = async (user: string, ...args: string[]): Promise<Explanation> =>
    JSON.parse((await scene.app.must('explain', user, ...args, '--json')).stdout) as Explanation;
  /** Returns the failures since the last call, after every user has been served again. */
  const failures = async (): Promise<readonly Failure[]> => {
    await everybodyServed(scene.load, Date.now());
    const since = scene.load.failures.slice(failed);
    failed += since.length;
    return since;
  };
  /** Returns the id of a running instance. */
  const someId = (): string =>
    Object.keys(scene.app.pids()).find((id) => id.startsWith('notes-')) ?? assert.fail('none runs');
  /** Asserts that the failures are only those that a killed instance may cause. */
  const assertInFlight = (found: readonly Failure[]): void =>
    assert.ok(
      found.every(({ status }) => [0, 502, 503].includes(status)),
      JSON.stringify(found),
    );

  it('adding an instance goes unnoticed, and explain has predicted who moves', async () => {
    const { app } = scene;
    const foretold = await Promise.all(ASKED.map((user) => explain(user, '--if', '+1')));
    assert.match(String(foretold[0]?.whatIf?.words.join('\n')), /\n2184[56] of 65537 slots move /);
    await app.must('scale', 'notes=3');
    await statusWhen(app, 'three have their share', isEvenOver(3));
    for (const before of foretold) checkMove(before, await explain(before.key));
    assert.deepEqual(await failures(), []);
  });

  it('killing an instance loses no acknowledged write and rejects no user', async () => {
    const { app } = scene;
    const at = Date.now();
    process.kill(pidOf(app, someId()), 'SIGKILL');
    const found = await failures();
    await statusWhen(app, 'there are copies again', isWhole);
    assertInFlight(found);
    assert.deepEqual(
      found.filter((failure) => wasTurnedAway(failure, at)),
      [],
    );
  });

  it('killing the controller while slots move does no lasting harm', async () => {
    const { app } = scene;
    const before = (await app.status()).services[0]?.epoch ?? 0;
    const scaling = app.start(['scale', 'notes=2']);
    await statusWhen(
      app,
      'slots move',
      ({ services: [service] }) => service?.wanted === 2 && (service.epoch ?? 0) > before,
    );
    await app.killController();
    await scaling.result;
    await app.must('up', '--detach');
    await statusWhen(app, 'two have their share', isEvenOver(2));
    const whole = Date.now();
    // Slots that were moving stay frozen until a controller is back, which takes longer on a busy machine.
    assert.deepEqual(
      (await failures()).filter((failure) => !hasWaitedInVain(failure, whole)),
      [],
    );
  });

  soak('a frozen instance is replaced, and does no harm when it resumes', async () => {
    const { app } = scene;
    const pid = pidOf(app, someId());
    process.kill(pid, 'SIGSTOP');
    try {
      await statusWhen(app, 'others have what it had', ({ services: [service] }) => {
        const frozen = service?.instances.find((instance) => instance.pid === pid);
        return (frozen?.share ?? 0) === 0 && service?.copies?.incomplete === 0;
      });
    } finally {
      process.kill(pid, 'SIGCONT');
    }
    await statusWhen(app, 'two have their share again', isEvenOver(2));
    assertInFlight(await failures());
  });

  it('an instance that gets SIGTERM from outside hands everything off first', async () => {
    const { app } = scene;
    const id = someId();
    const pid = pidOf(app, id);
    process.kill(pid, 'SIGTERM');
    await eventually('it is started again', () => ![undefined, pid].includes(app.pids()[id]));
    await statusWhen(app, 'there are copies again', isWhole);
    assert.deepEqual(await failures(), []);
  });

  soak('an instance that hangs permanently is restarted, and no user waits for it', async () => {
    const { app, load } = scene;
    const id = someId();
    const pid = pidOf(app, id);
    const at = Date.now();
    process.kill(pid, 'SIGSTOP');
    await everybodyServed(load, at);
    assert.equal(app.pids()[id], pid, 'nobody has waited until it was ended');
    await statusWhen(app, 'another one has its place', (status) => {
      const { instances = [] } = status.services[0] ?? {};
      return isWhole(status) && instances.length === 2 && instances.every((instance) => instance.pid !== pid);
    });
    assertInFlight(await failures());
  });

  it('nothing has been lost or run twice', () => assertNothingLost(scene));

  it('sessions that are lost with both their instances are reported in the status and by explain', async () => {
    const { app } = scene;
    for (const [id, pid] of Object.entries(app.pids()))
      if (id.startsWith('notes-')) process.kill(pid, 'SIGKILL');
    const { services } = await statusWhen(
      app,
      'others are there',
      ({ services: [notes] }) => notes?.lost !== undefined,
    );
    assert.match(
      services[0]?.lost?.reason ?? '',
      /notes-\d (has|have) ended; the sessions of 65537 slots are lost/,
    );
    assert.match(
      (await app.run(['status'])).stdout,
      /sessions were lost .* ago, epoch \d+: .* slots are lost/,
    );
    const { stdout: story } = await app.must('explain', 'ann');
    assert.match(story, /a session at notes-\d was lost, notes-\d started without it/);
  });
});

it('without handoff a killed instance loses its sessions, and the load detects that', async () => {
  await using scene = await underLoad({ ...LOAD, handoff: false });
  process.kill(pidOf(scene.app, 'notes-1'), 'SIGKILL');
  await eventually('sessions are lost', () => scene.load.lost.length > 0);
});

function checkMove(before: Explanation, after: Explanation): void {
  assert.equal(after.owner, before.whatIf?.owner, after.key);
  assert.notEqual(after.second, undefined);
  if (after.owner === before.owner) return;
  const [move] = after.moves;
  assert.deepEqual([move?.from, move?.to], [before.owner, 'notes-3']);
  assert.match(move?.reason ?? '', /^notes-3 gets its share$/);
}
