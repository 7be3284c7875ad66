/**
 * Users whose sticky sessions differ from the owner table, at full load, while the router reloads. The new worker
 * accepts requests before it has synced its stick tables. The same test without the wait shows that it can fail.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { Agent } from 'node:http';
import { afterEach, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '@holdfast/testing/free-port';
import { LOCAL_PEER } from '../src/router/config/haproxy-config.ts';
import type { BackendSpec } from '../src/router/config/router-spec.ts';
import { infoField } from '../src/router/runtime/runtime-replies.ts';
import { equallyWeighted } from '../src/tables/member.ts';
import { steadyTable } from '../src/tables/steady.ts';
import { WAIT_FOR_SYNC } from '../src/router/config/wait-for-sync.ts';
import { eventually, HOST, TestInstance, TestRouter } from './haproxy.ts';
import type { Layout } from './haproxy.ts';
import { inSoak } from '@holdfast/testing/soak';
import { askAs, Load } from './load.ts';

let resources = new AsyncDisposableStack();
afterEach(async () => {
  await resources.disposeAsync();
  resources = new AsyncDisposableStack();
});

const RELOADS = inSoak(10, 4);
/**
 * The pause between users, in ms. Together they take longer than HAProxy needs to empty its table, which it checks
 * every second.
 */
const ONE_AFTER_THE_OTHER = 20;
const RELOADS_WITHIN_MS = 2_000;
const BETWEEN_VISITS = 2;
const names = (what: string, count: number): string[] =>
  Array.from({ length: count }, (_, n) => `${what}-${n}`);
const KEPT = names('kept', 150);
const RECONNECTING = names('reconnecting', 150);
/** Users who send at most one more request. Their entries make the sync take longer. */
const SILENT = names('silent', 3_000);

const before = steadyTable(undefined, 'login', equallyWeighted(['login-1']));
const moved = steadyTable(before, 'login', equallyWeighted(['login-2']));

/** A router on which all users stick to `login-1` while its table names `login-2`. */
class MovedRouter {
  readonly router: TestRouter;
  readonly #layout: Layout;
  #generation = 0;

  private constructor(router: TestRouter, layout: Layout) {
    this.router = router;
    this.#layout = layout;
  }

  static async start(
    change = (config: string): string => config,
    more: Partial<Layout> = {},
  ): Promise<MovedRouter> {
    const servers = await Promise.all(['login-1', 'login-2'].map((name) => new TestInstance(name).start()));
    for (const server of servers) resources.defer(() => server.crash());
    const router = await TestRouter.create();
    resources.defer(() => router.close());
    // The instances run in this process, which may respond late while it generates the load.
    router.change = (config) => change(config).replace('timeout check 2s', 'timeout check 1m');
    const login: BackendSpec = {
      service: 'login',
      readyPath: '/ready',
      stateful: { key: { kind: 'header', name: 'x-user' }, idleMs: 600_000 },
      servers: servers.map(({ name, port }, n) => ({ name, id: n + 1, host: HOST, port, state: 'ready' })),
    };
    const layout = { routes: [{ path: '/', service: 'login' }], backends: [login], ...more };
    await router.writeFiles(layout, '0', [before]);
    await router.start('0');
    await eventually('it has given up on its peers', () => router.router.pinsSurviveReload());
    const users = [...KEPT, ...RECONNECTING, ...SILENT];
    const agent = new Agent({ keepAlive: true });
    while (users.length > 0)
      await Promise.all(users.splice(0, 50).map((user) => askAs(router.port, user, { agent })));
    agent.destroy();
    await router.router.publishTable(moved);
    await eventually('a reload keeps pins', () => router.router.pinsSurviveReload());
    return new MovedRouter(router, layout);
  }

  load(): readonly Load[] {
    const { port } = this.router;
    const loads = [new Load(port, KEPT), new Load(port, RECONNECTING, { keepAlive: false })];
    for (const load of loads) resources.defer(() => load.end());
    return loads;
  }

  async reload(): Promise<void> {
    const generation = String((this.#generation += 1));
    await this.router.writeFiles(this.#layout, generation, [moved]);
    await this.router.reload(generation);
    await eventually('a reload keeps pins', () => this.router.router.pinsSurviveReload());
  }

  /**
   * Sends requests as these users while the old worker of a reload is frozen before the sync, as on a busy machine.
   * Returns the responding instance or the status of each.
   * @param mayResume whether the old worker has been frozen for long enough
   */
  async askOfUntaught(users: readonly string[], mayResume = async () => true): Promise<string[]> {
    for (;;) {
      const unheard = this.#unheard();
      using teacher = await this.#reloadWithTeacherStopped();
      // The old worker was either faster than this test, or so slow that the new worker gave up on it and listens
      // alongside it.
      if ((await this.router.router.pinCount('login', 1)) > 0 || this.#unheard() > unheard) continue;
      const answers = users.map((user) => askAs(this.router.port, user));
      await eventually('all have come', async () => {
        const info = await this.router.runtime.ask('show info');
        return Number(infoField(info, 'CumConns')) > users.length;
      });
      await eventually('the old worker may resume', mayResume);
      teacher.dispose();
      return (await Promise.all(answers)).map(({ status, body }) => (status === 200 ? body : String(status)));
    }
  }

  /** Counts the times that an old worker failed to pass on its listeners within a second. */
  #unheard(): number {
    return this.router.log.split('Failed to get the sockets from the old process').length;
  }

  /** The old worker resumes when the result is disposed of. */
  async #reloadWithTeacherStopped(): Promise<DisposableStack> {
    await eventually('a reload keeps pins', () => this.router.router.pinsSurviveReload());
    const generation = String((this.#generation += 1));
    await this.router.writeFiles(this.#layout, generation, [moved]);
    const [teacher] = this.#workers();
    assert.ok(teacher !== undefined);
    process.kill(this.router.pid, 'SIGUSR2');
    const limit = performance.now() + RELOADS_WITHIN_MS;
    // This is a busy loop, because the window is only milliseconds long.
    while (this.#workers().length < 2 && performance.now() < limit);
    const stopped = new DisposableStack();
    if (signal(teacher, 'SIGSTOP')) stopped.defer(() => void signal(teacher, 'SIGCONT'));
    await eventually(`${generation} is active`, () => this.router.isActive(generation));
    return stopped;
  }

  /**
   * Reloads, and then sends a request as each user in turn over a connection from before the reload. Returns the
   * responding instances.
   */
  async askLaterOnKept(users: readonly string[]): Promise<Set<string>> {
    const { port } = this.router;
    const clients = users.map((user) => ({ user, agent: new Agent({ keepAlive: true, maxSockets: 1 }) }));
    await Promise.all(clients.map(({ user, agent }) => askAs(port, user, { agent })));
    await this.reload();
    const answered = new Set<string>();
    for (const { user, agent } of clients) {
      answered.add((await askAs(port, user, { agent })).body);
      agent.destroy();
      await sleep(ONE_AFTER_THE_OTHER);
    }
    return answered;
  }

  #workers(): number[] {
    const { pid } = this.router;
    return readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ').filter(Boolean).map(Number);
  }
}

/** Returns false if the process has exited. */
function signal(pid: number, name: NodeJS.Signals): boolean {
  try {
    return process.kill(pid, name);
  } catch {
    return false;
  }
}

/** Sends one request as each user in turn until it is aborted. Returns the users that reached another instance. */
async function visits(port: number, users: readonly string[], ended: AbortSignal): Promise<string[]> {
  const lost: string[] = [];
  for (const user of users) {
    if (ended.aborted) break;
    if ((await askAs(port, user)).body !== 'login-1') lost.push(user);
    await sleep(BETWEEN_VISITS);
  }
  return lost;
}

const wrong = (loads: readonly Load[]): string[] =>
  loads.flatMap(({ served }) => [...served].filter(([, by]) => by.includes('login-2')).map(([user]) => user));

async function goesOn(loads: readonly Load[]): Promise<void> {
  const answered = loads.map((load) => load.answered);
  await eventually('load goes on', () => loads.every((load, n) => load.answered > (answered[n] ?? 0) + 20));
}

test('reloads under load send no sticky user to another instance, and fail no request', async () => {
  const moved = await MovedRouter.start();
  const loads = moved.load();
  const ended = new AbortController();
  const half = SILENT.length / 2;
  const visited = [SILENT.slice(0, half), SILENT.slice(half)].map((users) =>
    visits(moved.router.port, users, ended.signal),
  );
  for (let n = 0; n < RELOADS; n += 1) {
    await goesOn(loads);
    await moved.reload();
  }
  await goesOn(loads);
  for (const load of loads) await load.end();
  ended.abort();
  assert.deepEqual(wrong(loads), []);
  assert.deepEqual((await Promise.all(visited)).flat(), [], 'who asks just then, after a long time');
  const failures = loads.flatMap(({ failures }) => failures);
  assert.equal(failures.length, 0, `${failures[0]}; HAProxy said: ${moved.router.log}`);
  assert.equal((await askAs(moved.router.port, 'somebody new')).body, 'login-2');
});

test('users wait for a late stick-table sync, and then reach their instance', async () => {
  const moved = await MovedRouter.start();
  assert.deepEqual(new Set(await moved.askOfUntaught(KEPT)), new Set(['login-1']));
});

test('users also outwait a former worker that is late, and then a peer that has gone, as in a drain of a busy node', async () => {
  const peer = async (name: string) => ({ name, host: HOST, port: await freePort() });
  const fleet = { self: await peer(LOCAL_PEER), others: [await peer('gone')] };
  const moved = await MovedRouter.start(undefined, { fleet });
  const hasGivenUpOnIt = async () => {
    const [, flags] = /disabled=\d+ flags=(0x\w+)/.exec(await moved.router.runtime.ask('show peers')) ?? [];
    return (Number(flags) & 1) === 1;
  };
  const answers = await moved.askOfUntaught([...KEPT, 'somebody new'], hasGivenUpOnIt);
  assert.deepEqual(answers, [...KEPT.map(() => 'login-1'), 'login-2']);
});

test('keep-alive clients of the previous worker stay on their instance, whenever they send a request', async () => {
  const moved = await MovedRouter.start();
  assert.deepEqual(await moved.askLaterOnKept(KEPT), new Set(['login-1']));
});

test('if a stopping worker routed by its own table, such users would go to another instance', async () => {
  const moved = await MovedRouter.start((config) => config.replaceAll('{ stopping }', '{ always_false }'));
  assert.ok((await moved.askLaterOnKept(KEPT)).has('login-2'));
});

test('without waiting for the sync, such users go to another instance', async () => {
  const moved = await MovedRouter.start((config) =>
    config.replace(new RegExp(`^ *http-request ${WAIT_FOR_SYNC}.*$`, 'm'), '').replace(/ may_follow$/m, ''),
  );
  // The number of requests before the sync depends on the machine.
  assert.ok(new Set(await moved.askOfUntaught(KEPT)).has('login-2'));
});
