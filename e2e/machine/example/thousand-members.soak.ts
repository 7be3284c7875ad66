/**
 * A thousand members keep working while instances come and go without handoff, so they stay until the drain times out. Every response is
 * checked. So is the checker, which must find lost sessions behind a round-robin router. handoff/drill.soak.ts has the same with handoff.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { InstanceStatus, Status } from '@holdfast/engine/status';
import { controlClient, controlSocket } from '@holdfast/machine/drills';
import { until } from '@holdfast/testing/until';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { exampleApp } from './example-app.ts';
import { roundRobin } from './round-robin.ts';
import { logIn, SessionLoad, type Finding } from './session-load.ts';

const PASSWORD = 'holdfast';
const membersNamed = (name: string, count: number): string[] =>
  Array.from({ length: count }, (_, index) => `${name}-${index}@example.org`);
const MEMBERS = membersNamed('member', 1_000);
/** They log in when there are four instances, so that those which leave have members. */
const NEWCOMERS = membersNamed('newcomer', 200);
/** The time for two instances to be drained and replaced one after the other, in ms. */
const CHANGED_WITHIN = 60_000;
/** A member sends one request each to login and community in this many ms. */
const THINK = 2_000;
/** scrypt of the password with 16 zero bytes at the least cost: a thousand log-ins are not the test. */
const CHEAP_HASH = `$scrypt$ln=4,r=8,p=1$${'A'.repeat(22)}$VnIs26vEN5b2eubhb5OHRxEn4rNWGr1n44VFpcCm9b8`;

test('without handoff 1,000 members lose no request, and no session before the drain time', async (t) => {
  // These members never go idle, so each leaving instance takes its whole drain time: 5 s are enough here.
  await using app = await exampleApp([
    ['drain: 30s', 'drain: 5s'],
    ['handoff: true', 'handoff: false'],
  ]);
  const url = await bringUp(app);
  const sessions = await logIn(url, MEMBERS, PASSWORD);
  const members = new SessionLoad({ url, sessions, think: THINK });
  t.after(() => members.end());
  const homes = new Map(sessions.map(({ email, instance }) => [email, instance]));

  await t.test('scaling up loses no request and no session, and moves no user', async () => {
    await app.must('scale', 'login=4');
    await everybodyAnswered(members);
    assert.deepEqual([members.failed, members.lost], [[], []]);
    const moved = members.sessions.filter(({ email, instance }) => homes.get(email) !== instance);
    assert.deepEqual(moved, []);
  });

  const arrived = await logIn(url, NEWCOMERS, PASSWORD);
  const newcomers = new SessionLoad({ url, sessions: arrived, think: THINK });
  t.after(() => newcomers.end());

  await t.test('a rolling restart of the stateless service is not noticed', async () => {
    const before = pidsOf(app, 'community');
    await app.must('restart', 'community');
    await everybodyAnswered(members);
    assert.deepEqual([members.failed, members.lost, newcomers.failed, newcomers.lost], [[], [], [], []]);
    const kept = pidsOf(app, 'community').filter((pid) => before.includes(pid));
    assert.deepEqual(kept, [], 'each instance is a new one');
  });

  await t.test('scaling down ends a session only when the drain time of its instance is over', async () => {
    const leaveBy = await leaveTimes(app, ['scale', 'login=2'], 2);
    await everybodyAnswered(members);
    assert.deepEqual([members.failed, members.lost, newcomers.failed], [[], [], []]);
    const leaving = arrived.filter(({ instance }) => leaveBy.has(instance)).map(({ email }) => email);
    assert.ok(
      leaving.length > NEWCOMERS.length / 3,
      `${leaving.length} newcomers were at a leaving instance`,
    );
    assert.deepEqual(newcomers.lost.map(({ email }) => email).toSorted(), leaving.toSorted());
    assertDrained(newcomers.lost, leaveBy);
    await newcomers.end();
  });

  await t.test('a rolling restart of the stateful service fails no request and drains first', async () => {
    const leaveBy = await leaveTimes(app, ['restart', 'login'], 2);
    await eventually('all have learned of it', () => members.sessions.length === 0);
    assert.deepEqual(members.failed, []);
    assertDrained(members.lost, leaveBy);
  });

  await t.test('the checker finds the sessions that a router without owners loses', async () => {
    const { services } = await app.status();
    const addresses = (name: string): string[] =>
      services.find((service) => service.name === name)?.instances.map(({ address }) => address) ?? [];
    await using plain = await roundRobin({ login: addresses('login'), community: addresses('community') });
    const again = await logIn(url, MEMBERS.slice(0, 100), PASSWORD);
    const load = new SessionLoad({ url: plain.url, sessions: again, think: 200 });
    try {
      await eventually('most sessions are lost', () => load.lost.length > 50);
      assert.deepEqual(load.failed, []);
    } finally {
      await load.end();
    }
  });
});

async function bringUp(app: AppFolder): Promise<string> {
  await app.write('migrations/V7__more_members.sql', membersSql([...MEMBERS, ...NEWCOMERS]));
  await app.must('up', '--detach');
  const { url } = await app.status();
  assert.ok(url);
  return url;
}

/** Waits until every member has had answers to requests that began after this call. */
async function everybodyAnswered(load: SessionLoad): Promise<void> {
  const calls = new Map(load.sessions.map(({ email, calls }) => [email, calls]));
  await eventually('everybody was answered twice', () =>
    load.sessions.every((session) => session.calls >= (calls.get(session.email) ?? 0) + 2),
  );
}

/**
 * Requests a change, and waits until `login` has `count` ready instances.
 * @returns the drain deadline of each instance that left, in ms since the epoch
 */
async function leaveTimes(app: AppFolder, verb: string[], count: number): Promise<Map<string, number>> {
  const client = controlClient(controlSocket(app.state));
  const leaveBy = new Map<string, number>();
  await app.must(...verb, '--no-wait');
  const isDone = async (): Promise<boolean> => {
    const status = (await client.status()) as Status;
    const instances = status.services.find(({ name }) => name === 'login')?.instances ?? [];
    for (const instance of instances) note(instance);
    return status.state === 'ready' && instances.length === count;
  };
  const note = (instance: InstanceStatus): void => {
    if (instance.leaveBy !== undefined) leaveBy.set(instance.id, instance.leaveBy);
  };
  await until(`${verb.join(' ')} is done`, CHANGED_WITHIN, isDone);
  assert.equal(leaveBy.size, 2, 'two instances left');
  return leaveBy;
}

function assertDrained(lost: readonly Finding[], leaveBy: ReadonlyMap<string, number>): void {
  const early = lost.filter(({ at, instance }) => at < (leaveBy.get(instance) ?? Infinity));
  assert.deepEqual(early, []);
}

function pidsOf(app: AppFolder, service: string): number[] {
  return Object.entries(app.pids()).flatMap(([id, pid]) => (id.startsWith(`${service}-`) ? [pid] : []));
}

function membersSql(emails: readonly string[]): string {
  const rows = emails.map((email) => `('${email}', '${email}', '${CHEAP_HASH}')`);
  return `INSERT INTO members (email, name, password_hash) VALUES\n${rows.join(',\n')};\n`;
}
