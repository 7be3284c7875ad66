import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isReplicated, tableAfterHandoff, type ReplicatedTable } from '@holdfast/router/handoff';
import { slotCounts } from '@holdfast/router/tables';
import { SLOTS, type Member } from '@holdfast/sessions/protocol';
import { parseApp } from '@holdfast/spec/parse';
import type { InstanceObservation, InstanceState, Observation } from '../../platform/observation.ts';
import { sampleInstance, sampleObservation } from '../../../test/sample-observations.ts';
import type { SessionStep } from '../../platform/step.ts';
import type { PhaseInput } from '../phase.ts';
import { planRoutes } from './routes.ts';
import { planServices } from './services.ts';
import { HANDOFF_PACES, lacksHandoffProtocol, planSessions, type HandoffPace } from './sessions.ts';

const app = parseApp(
  'name: shop\nservices: { login: { run: x, stateful: { key: { header: x-user }, handoff: true } } }',
  'holdfast.yaml',
);
const [login] = app.services;
assert.ok(login !== undefined);

/** A place where every step works at once. */
class Place {
  readonly instances = new Map<string, InstanceObservation>();
  table: ReplicatedTable | undefined;
  routerEpoch = 0;
  now = 10;
  pace: HandoffPace = HANDOFF_PACES.cluster;
  isBusy = false;
  isRouterThere = true;
  missing: Member[] = [];

  set(ordinal: number, state: InstanceState, run = 1, answers = true): void {
    const id = `login-${ordinal}`;
    const incarnation = `${id}/${run}`;
    const url = `http://${id}:1`;
    const http = `http://${id}:2`;
    const answer = {
      instance: id,
      incarnation,
      epoch: this.instances.get(id)?.session?.answer?.epoch ?? 0,
      frozenFor: 0,
      lacking: [],
      incomplete: 0,
      alone: 0,
      sessions: 7,
      pending: 0,
      unreadable: 0,
    };
    const session = answers
      ? { isSilent: false, answer, member: { id, incarnation, url, http } }
      : { isSilent: false };
    const over = { incarnation, state, session, host: id, port: 2, leaveBy: 1_000 };
    this.instances.set(id, sampleInstance(id, over));
  }

  input(): PhaseInput {
    const servers = [...this.instances.values()].map(({ id, host, port }) => {
      return { name: id, host, port, up: true, draining: false, requests: 0, pins: 0 };
    });
    const observed = sampleObservation({
      now: this.now,
      instances: [...this.instances.values()],
      router: this.isRouterThere
        ? {
            state: 'ready',
            since: 0,
            structure: 's',
            backends: { login: { epoch: this.routerEpoch, servers } },
          }
        : { state: 'absent', since: 0, backends: {} },
      handOvers: {
        login: { isBusy: this.isBusy, isPublishing: false, postponed: [], missing: this.missing },
      },
    });
    const prepared = { app, templates: { login: 't' }, structure: 's' };
    const desired = { latest: prepared, active: prepared, scale: { login: 2 } };
    return { desired, observed, tables: this.table === undefined ? {} : { login: this.table } };
  }

  steps(): SessionStep[] {
    return login === undefined ? [] : planSessions(login, this.input(), this.pace);
  }

  apply(step: SessionStep): void {
    if (step.kind === 'tell-table') return this.#tell(step.id);
    if (step.kind === 'publish-table') {
      assert.ok(isReplicated(step.table));
      this.table = step.table;
    } else if (this.table !== undefined) this.table = tableAfterHandoff(this.table, step, step.slots);
    this.routerEpoch = this.table?.epoch ?? 0;
    for (const id of this.instances.keys()) this.#tell(id);
  }

  settle(): SessionStep[] {
    const taken: SessionStep[] = [];
    for (let steps = this.steps(); steps.length > 0; steps = this.steps()) {
      for (const step of steps) this.apply(step);
      taken.push(...steps);
      assert.ok(taken.length < 200, 'it does not come to an end');
    }
    return taken;
  }

  #tell(id: string): void {
    const instance = this.instances.get(id);
    const { session } = instance ?? {};
    if (instance === undefined || session?.answer === undefined) return;
    const answer = { ...session.answer, epoch: this.table?.epoch ?? 0 };
    this.instances.set(id, { ...instance, session: { ...session, answer } });
  }
}

function settled(): Place {
  const place = new Place();
  place.set(1, 'ready');
  place.set(2, 'ready');
  place.settle();
  return place;
}

test('the first table assigns slots only to ready instances, and is published', () => {
  const place = new Place();
  place.set(1, 'ready');
  place.set(2, 'starting');
  assert.deepEqual(
    place.settle().map(({ kind }) => kind),
    ['publish-table'],
  );
  assert.deepEqual(place.table?.owners, ['login-1']);
});

test('on a machine the first owner waits a second for one that starts with it, so nothing is handed off', () => {
  for (const place of [new Place(), settled()]) {
    place.pace = HANDOFF_PACES.machine;
    const before = place.table;
    place.set(1, 'ready', 2);
    place.set(2, 'starting', 2);
    place.settle();
    assert.equal(place.table, before);
    assert.deepEqual(planRoutes(place.input()).waiting, [
      { part: 'login', reason: 'no instance has users yet' },
    ]);
    place.set(2, 'ready', 2);
    assert.ok(place.settle().every(({ kind }) => kind !== 'hand-over'));
    assert.deepEqual(place.table?.owners, ['login-1', 'login-2']);
  }
});

test('the first owner does not wait longer, and the backup owner of a dead instance does not wait at all', () => {
  const first = new Place();
  const later = settled();
  first.now = HANDOFF_PACES.machine.gatherFor;
  for (const place of [first, later]) {
    place.pace = HANDOFF_PACES.machine;
    place.set(1, 'ready');
    place.set(2, 'starting', 2);
    place.settle();
    assert.deepEqual(place.table?.owners, ['login-1']);
  }
});

test('instances that have never responded to the protocol are named, and fail at their start timeout', () => {
  const place = new Place();
  for (const ordinal of [1, 2]) place.set(ordinal, 'ready', 1, false);
  for (const [id, instance] of place.instances)
    place.instances.set(id, { ...instance, session: { isSilent: true } });
  assert.match(planRoutes(place.input()).waiting[0]?.reason ?? '', /do not answer the handoff protocol/);
  assert.equal(lacksHandoffProtocol(login, place.input()), false);
  place.now = login.health.start + 1;
  assert.equal(lacksHandoffProtocol(login, place.input()), true);
  const mute = new Map(place.instances);
  for (const [id, instance] of mute) place.instances.set(id, { ...instance, template: 'without handoff' });
  assert.equal(lacksHandoffProtocol(login, place.input()), false);
  for (const [id, instance] of mute) place.instances.set(id, instance);
  place.set(1, 'ready');
  assert.equal(lacksHandoffProtocol(login, place.input()), false);
});

test('an application is not ready between two steps of a handoff', () => {
  const place = settled();
  assert.deepEqual(planRoutes(place.input()), { steps: [], waiting: [] });
  place.isBusy = true;
  assert.deepEqual(planRoutes(place.input()).waiting, [
    { part: 'login', reason: 'session handoff in progress' },
  ]);
});

test('a new instance receives the table before it gets a slot', () => {
  const place = settled();
  place.set(3, 'ready');
  assert.deepEqual(
    place.steps().map(({ kind }) => kind),
    ['tell-table'],
  );
  const kinds = place.settle().map(({ kind }) => kind);
  assert.ok(kinds.includes('hand-over') && !kinds.includes('publish-table'), kinds.join());
  assert.deepEqual(place.table?.owners, ['login-1', 'login-2', 'login-3']);
  assert.ok(slotCounts(place.table).every((count) => count === 21_845 || count === 21_846));
});

test('a dead instance is restarted once the table excludes it, or after a timeout', () => {
  const starts = ({ observed, ...rest }: PhaseInput, over: Partial<Observation> = {}): boolean =>
    planServices({ observed: { ...observed, ...over }, ...rest }).steps.some(
      ({ kind }) => kind === 'start-instance',
    );
  const place = settled();
  place.set(2, 'dead');
  assert.equal(starts(place.input()), false);
  assert.equal(starts(place.input(), { now: 500 }), true);
  for (const step of place.steps()) place.apply(step);
  assert.equal(starts(place.input()), true);
  const telling = { login: { isBusy: false, isPublishing: true, postponed: [] } };
  assert.equal(starts(place.input(), { handOvers: telling }), false);
  place.set(1, 'dead');
  assert.equal(starts(place.input()), true, 'nobody serves anybody');
});

test('a draining instance is not stopped while the table names it', () => {
  const place = settled();
  place.set(3, 'ready');
  place.settle();
  place.set(3, 'leaving');
  const isEnded = (): boolean =>
    planServices(place.input()).steps.some(({ kind }) => kind === 'stop-instance');
  assert.equal(isEnded(), false);
  for (let steps = place.steps(); steps.length > 0; steps = place.steps()) {
    assert.equal(isEnded(), false);
    for (const step of steps) place.apply(step);
  }
  assert.equal(isEnded(), true);
});

test('an instance that has exited is replaced even while slots move and no router runs', () => {
  const place = settled();
  place.set(1, 'dead');
  place.isBusy = true;
  place.isRouterThere = false;
  const [step, ...others] = place.steps();
  assert.deepEqual(others, []);
  assert.ok(step?.kind === 'publish-table' && isReplicated(step.table));
  assert.deepEqual(step.table.gone, ['login-1/1']);
  assert.deepEqual(step.table.owners, ['login-2']);
});

test('an instance that has not reported its run id yet counts as the one in the table', () => {
  const place = settled();
  place.set(1, 'ready', 1, false);
  assert.deepEqual(place.steps(), []);
  place.set(1, 'ready', 2);
  const [step] = place.steps();
  assert.ok(step?.kind === 'publish-table' && isReplicated(step.table));
  assert.deepEqual(step.table.gone, ['login-1/1']);
});

test('a router with another table is sent the active one', () => {
  const place = settled();
  place.routerEpoch = 0;
  const [step] = place.steps();
  assert.ok(step?.kind === 'publish-table');
  assert.equal(step.table, place.table);
});

test('a missing instance is replaced by its backup owner, and is not assumed to have exited', () => {
  const place = settled();
  const member = place.instances.get('login-1')?.session?.member;
  assert.ok(member !== undefined);
  place.missing = [member];
  place.instances.delete('login-1');
  const [step] = place.steps();
  assert.ok(step?.kind === 'publish-table' && isReplicated(step.table));
  assert.deepEqual(step.table.owners, ['login-1', 'login-2']);
  assert.deepEqual(slotCounts(step.table), [0, SLOTS], 'it may still have copies');
  assert.deepEqual(step.table.gone, []);
  place.missing = [];
  const [later] = place.steps();
  assert.ok(later?.kind === 'publish-table' && isReplicated(later.table));
  assert.deepEqual(later.table.gone, [member.incarnation]);
});

test('an instance that is stopped externally hands off its sessions, and gets no more slots', () => {
  const place = settled();
  const one = place.instances.get('login-1');
  assert.ok(one?.session?.answer !== undefined);
  const answer = { ...one.session.answer, leaving: true };
  place.instances.set('login-1', { ...one, state: 'unready', session: { ...one.session, answer } });
  const steps = place.settle();
  assert.ok(steps.every(({ kind }) => kind === 'hand-over' || kind === 'publish-table'));
  assert.deepEqual(
    place.table?.members.map(({ id }) => id),
    ['login-2'],
  );
});

test('an unresponsive instance is stopped once others have its users, and then restarted', () => {
  const place = settled();
  const one = place.instances.get('login-1');
  assert.ok(one?.session !== undefined);
  const silent = (silentFor: number, state: InstanceState = 'ready'): void => {
    const session = { ...one.session, isSilent: true, silentFor };
    place.instances.set('login-1', { ...one, state, session });
  };
  const isLetGo = (): boolean =>
    planRoutes(place.input()).steps.some((step) => step.kind === 'unroute-instance' && step.id === 'login-1');
  const isEnded = (): boolean =>
    planServices(place.input()).steps.some((step) => step.kind === 'stop-instance' && step.id === 'login-1');
  silent(60_000);
  assert.deepEqual([isLetGo(), isEnded()], [false, false], 'it may still have what nobody else has');
  silent(60_000, 'unready');
  assert.deepEqual([isLetGo(), isEnded()], [false, true], 'nobody is served by it');
  for (const step of place.steps()) place.apply(step);
  assert.deepEqual(place.table?.owners, ['login-1', 'login-2']);
  silent(100);
  assert.deepEqual([isLetGo(), isEnded()], [false, false], 'it answers users');
  silent(100, 'unready');
  assert.deepEqual([isLetGo(), isEnded()], [true, false]);
  silent(8_000, 'unready');
  assert.deepEqual([isLetGo(), isEnded()], [true, false], 'it may have copies');
  place.settle();
  assert.deepEqual([isLetGo(), isEnded()], [true, true]);
  silent(60_000);
  assert.deepEqual([isLetGo(), isEnded()], [false, false], 'it answers users');
});

test('the table after the death of both owners loses sessions, and one after a failover does not', () => {
  const losesAfter = (dead: readonly number[]): boolean => {
    const place = settled();
    for (const ordinal of dead) place.set(ordinal, 'ready', 2);
    return place.settle().some((step) => step.kind === 'publish-table' && step.losesSessions === true);
  };
  assert.deepEqual([losesAfter([1]), losesAfter([1, 2])], [false, true]);
});

test('an instance that stays unready beside a ready one hands its sessions off, and gets its share back afterwards', () => {
  const place = settled();
  const ownersAfter = (ms: number): string[] => {
    place.now += ms;
    place.settle();
    const table = place.table ?? assert.fail();
    return table.owners.filter((_, index) => slotCounts(table)[index] !== 0);
  };
  place.set(1, 'unready');
  assert.deepEqual(ownersAfter(0), ['login-1', 'login-2']);
  place.set(2, 'unready');
  assert.deepEqual(ownersAfter(60_000), ['login-1', 'login-2']);
  place.set(2, 'ready');
  assert.deepEqual(ownersAfter(0), ['login-2']);
  place.set(1, 'ready');
  assert.deepEqual(ownersAfter(0).toSorted(), ['login-1', 'login-2']);
});
