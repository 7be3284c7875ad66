import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { backupHealth } from '@holdfast/backup/testing';
import { volumeWarnings } from '@holdfast/mariadb-ha/status';
import { expiryWarning } from '@holdfast/router/certificates';
import { anyStatus, HEALTHY, OUTAGE, PRIMARY, REPLICA, service } from '../../../test/statuses.ts';
import type { AppStatus } from '../control.ts';
import type { Message } from './message.ts';
import { Notifier, type NotifyFacts } from './notifier.ts';
import { MessageRefused } from './receivers.ts';

const source = { kind: 'secret', secret: 'alerts', key: 'url' } as const;

/** A controller with a clock, a store and a receiver that outlive it. */
class World {
  readonly messages: Message[] = [];
  heartbeats = 0;
  attempts = 0;
  writes = 0;
  isReachable = true;
  leads = true;
  /** The kinds of problem whose messages it refuses. */
  refuses: readonly (string | undefined)[] = [];
  facts: Partial<NotifyFacts> = {};
  notifier = this.#start();
  #now = 1_800_000_000_000;
  #stored: string | undefined;

  get story(): string[] {
    return this.messages.map(({ event, problem }) => `${event} ${problem?.kind}`);
  }

  restart(): void {
    this.notifier = this.#start();
  }

  async pass(seconds: number, changes: Partial<AppStatus> = {}): Promise<void> {
    const usual = {
      settings: { webhook: source, heartbeat: source },
      place: 'here',
      flags: ' --context NAME',
      isCopy: false,
    };
    for (let passed = 0; passed < seconds; passed += 5) {
      await this.notifier.observe({ ...usual, status: { ...HEALTHY, ...changes }, ...this.facts });
      this.#now += 5_000;
    }
  }

  #start(): Notifier {
    return new Notifier({
      store: {
        load: async () => this.#stored,
        save: async (text) => {
          this.#stored = text;
          this.writes = this.writes + 1;
        },
      },
      read: async () => 'http://127.0.0.1/secret',
      call: async (_, message) => {
        this.attempts += 1;
        if (!this.isReachable) throw new Error('it could not be reached');
        if (message === undefined) this.heartbeats += 1;
        else if (this.refuses.includes(message.problem?.kind)) throw new MessageRefused('status 400');
        else this.messages.push(message);
      },
      mayAct: () => this.leads,
      log: () => undefined,
      now: () => this.#now,
    });
  }
}

const NO_STORE = { backup: { state: 'failed', to: 's3', problem: 'the store cannot be reached' } };
const WEB_DOWN = { services: [service('web', { state: 'unready', problem: '/ready answers 500' })] };
const FAILED_OVER = { database: { ...HEALTHY.database, failedOverFrom: 'db-1' } };
const LAST_RUN = {
  id: 'a',
  manual: false,
  startedAt: 1,
  endedAt: 2,
  succeeded: false,
  outcome: 'exit code 1',
};
const FULL = volumeWarnings({ size: 100, used: 90, free: 10 });

const PROBLEMS: Readonly<Record<string, Partial<AppStatus>>> = {
  'database-down': OUTAGE,
  'service-down': WEB_DOWN,
  'router-down': { router: { state: 'failed' } },
  failover: FAILED_OVER,
  release: { problem: 'the release was rolled back: web: exit code 1' },
  backup: NO_STORE,
  job: {
    jobs: [{ name: 'report', schedule: '@daily', timeZone: 'UTC', state: 'scheduled', last: LAST_RUN }],
  },
  disk: {
    database: { ...HEALTHY.database, members: [PRIMARY, REPLICA].map((one) => ({ ...one, warnings: FULL })) },
  },
  certificate: {
    router: { state: 'ready', problem: expiryWarning({ pem: '', begins: 0, expires: 1e6 }, 0) ?? '' },
  },
  divergence: {
    database: {
      ...HEALTHY.database,
      comparison: { state: 'differs', differences: [{ server: 'db-1', table: 'item' }] } as never,
    },
  },
};

test('each kind of problem is told once when it begins and once when it ends, across restarts', async () => {
  for (const [kind, changes] of Object.entries(PROBLEMS)) {
    const world = new World();
    await world.pass(60, changes);
    world.restart();
    await world.pass(3_600, changes);
    assert.equal(world.heartbeats, 0, kind);
    await world.pass(30);
    world.restart();
    await world.pass(600);
    assert.deepEqual(world.story, [`begin ${kind}`, `end ${kind}`]);
    assert.equal(world.messages[0]?.incident, world.messages[1]?.incident);
    assert.match(world.messages[0]?.text ?? '', /See: holdfast .* --context NAME\n/);
    assert.ok(world.heartbeats > 0, kind);
  }
});

test('a healthy application has a heartbeat each minute, and stores nothing', async () => {
  const world = new World();
  await world.pass(600);
  assert.deepEqual([world.heartbeats, world.writes], [10, 0]);
});

test('switchovers, a rolling restart and maintenance are not told', async () => {
  const world = new World();
  const restarting = {
    database: { ...HEALTHY.database, members: [PRIMARY, { ...REPLICA, state: 'starting' }] },
  };
  for (let round = 0; round < 2; round++) {
    await world.pass(120, restarting);
    await world.pass(5, OUTAGE);
  }
  const worker = { ...service('worker'), held: 'maintenance is on' };
  const beats = world.heartbeats;
  await world.pass(3_600, {
    maintenance: { since: 0, bypass: '/', pending: [] },
    services: [...HEALTHY.services, worker],
  });
  assert.deepEqual([world.story, world.heartbeats - beats], [[], 60]);
});

test('a volume that moves in a drain is told only if it stays away, and hides no other failure of the backups', async () => {
  const failure = { since: 0, problem: 'uploads: connect ECONNREFUSED' };
  const volumes = { lastRound: 0, activeAt: undefined, failure, isReconnecting: true };
  const facts = { now: 1e6, startedAt: 0, archivedUntil: 1e6, hasBase: true, volumes };
  const away = { backup: { to: 's3', ...backupHealth(facts) } };
  const drained = new World();
  const failing = new World();
  await drained.pass(300, away);
  assert.deepEqual([drained.story, drained.heartbeats], [[], 5]);
  await drained.pass(310, away);
  await failing.pass(60, { backup: { to: 's3', ...backupHealth({ ...facts, baseFailure: failure }) } });
  assert.deepEqual([drained.story, failing.story], [['begin backup'], ['begin backup']]);
});

test('a lost primary is one incident, with its outage, its failover and the services that recover late', async () => {
  const world = new World();
  await world.pass(120, { ...OUTAGE, ...NO_STORE });
  await world.pass(180, { ...FAILED_OVER, ...WEB_DOWN, ...NO_STORE });
  await world.pass(120, WEB_DOWN);
  assert.deepEqual(world.story, ['begin database-down']);
  await world.pass(120);
  assert.deepEqual(world.story, ['begin database-down', 'end database-down']);
});

test('each further failover is told, also of the same server, after an outage, and beside a missing replica', async () => {
  const failover = (failedOverAt: number): Partial<AppStatus> => ({
    database: { ...FAILED_OVER.database, failedOverAt },
  });
  const noReplica = {
    database: {
      ...HEALTHY.database,
      members: [PRIMARY, REPLICA, { ...REPLICA, id: 'db-9', state: 'failed' }],
    },
  };
  for (const [before, told] of [
    [{}, ['begin failover']],
    [OUTAGE, ['begin database-down']],
    [noReplica, ['begin database-server', 'begin failover']],
  ] as const) {
    const world = new World();
    await world.pass(700, before);
    await world.pass(70, failover(1));
    world.restart();
    await world.pass(180, failover(2));
    await world.pass(120);
    assert.deepEqual(world.story, [...told, 'begin failover', 'end failover']);
    assert.equal(new Set(world.messages.map(({ id }) => id)).size, world.messages.length);
  }
});

test('a symptom that outlasts its cause, and a problem that becomes an outage, are told', async () => {
  const world = new World();
  await world.pass(60, FAILED_OVER);
  await world.pass(60, OUTAGE);
  await world.pass(600, WEB_DOWN);
  assert.deepEqual(world.story, [
    'begin failover',
    'begin database-down',
    'begin service-down',
    'end database-down',
  ]);
  assert.equal(new Set(world.messages.map(({ id }) => id)).size, 4);
});

test('a problem that comes and goes does not flap', async () => {
  for (const [bad, good, expected] of [
    [15, 15, 2],
    [60, 120, 4],
  ] as const) {
    const world = new World();
    for (let round = 0; round < 30; round++) {
      await world.pass(bad, WEB_DOWN);
      await world.pass(good);
    }
    await world.pass(1_000);
    assert.equal(world.messages.length, expected);
  }
});

test('a backup process that only starts again has not ended the problem', async () => {
  const world = new World();
  await world.pass(60, NO_STORE);
  await world.pass(600, { backup: { state: 'starting', to: 's3' } });
  assert.deepEqual([world.story, world.heartbeats], [['begin backup'], 0]);
});

test('messages wait in order for a receiver that is away, with a growing pause', async () => {
  const world = new World();
  world.isReachable = false;
  await world.pass(600, NO_STORE);
  await world.pass(600);
  assert.ok(world.attempts < 12, `${world.attempts} attempts`);
  assert.equal(world.notifier.status.problem, 'notify.webhook: it could not be reached');
  world.restart();
  world.isReachable = true;
  await world.pass(5);
  assert.deepEqual([world.story, world.notifier.status], [['begin backup', 'end backup'], {}]);
});

test('a message that is refused again and again holds no later one back', async () => {
  const world = new World();
  world.refuses = ['backup'];
  await world.pass(700, NO_STORE);
  assert.equal(world.notifier.status.problem, 'notify.webhook: status 400');
  await world.pass(5, { ...NO_STORE, ...FAILED_OVER });
  assert.deepEqual([world.story, world.notifier.status], [['begin failover'], {}]);
});

test('no message is dropped while the receiver refuses all, and no heartbeat hides that', async () => {
  const world = new World();
  world.refuses = ['backup'];
  await world.pass(60, NO_STORE);
  await world.pass(3_600);
  assert.ok(world.attempts < 50, `${world.attempts} attempts`);
  assert.equal(world.heartbeats, 0);
  world.refuses = [];
  await world.pass(300);
  assert.deepEqual(world.story, ['begin backup', 'end backup']);
});

test('a staging copy and a former leader send nothing, and a replica site sends no heartbeat', async () => {
  const copy = new World();
  const former = new World();
  const replica = new World();
  copy.facts = { isCopy: true, test: 'a' };
  former.leads = false;
  for (const world of [copy, former, replica]) {
    const site = world === replica ? { idle: 'this is a replica site' } : {};
    await world.pass(60, site);
    await world.pass(60, { ...site, ...NO_STORE });
  }
  assert.deepEqual([copy.attempts, copy.notifier.status.test?.ok, former.attempts], [0, false, 0]);
  assert.deepEqual(
    [replica.heartbeats, replica.messages.map(({ place }) => place)],
    [0, ['replica site, here']],
  );
});

test("a service's words stay text in a chat, and its further output is not sent", async () => {
  const world = new World();
  const problem = '``` <!channel> <http://a|b> &\npassword=1';
  await world.pass(60, { services: [service('web', { state: 'unready', problem })] });
  const [message] = world.messages;
  assert.match(message?.text ?? '', /^[^`<>]*\n```\n[^`<>]*&lt;!channel&gt;[^`<>]*\n```$/);
  assert.doesNotMatch(JSON.stringify(message), /password/);
});

test('whatever happens, every incident that was told ends exactly once, and no message is repeated', async () => {
  const steps = fc.array(fc.tuple(anyStatus, fc.integer({ min: 5, max: 120 }), fc.boolean()), {
    maxLength: 8,
  });
  const property = fc.asyncProperty(steps, async (all) => {
    const world = new World();
    for (const [status, seconds, restarts] of all) {
      await world.pass(seconds, status);
      if (restarts) world.restart();
    }
    await world.pass(1_000);
    const incidents = (kind: string): string[] =>
      world.messages.filter(({ event }) => event === kind).map(({ incident }) => incident);
    assert.deepEqual(incidents('end').toSorted(), [...new Set(incidents('begin'))].toSorted());
    assert.equal(new Set(world.messages.map(({ id }) => id)).size, world.messages.length);
  });
  await fc.assert(property, { seed: 1, numRuns: 50 });
});
