/** Sessions that the service ends with its response. The user counts as new from the next request on. */
import assert from 'node:assert/strict';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { afterEach, test } from 'node:test';
import type { UserKey } from '@holdfast/sessions/protocol';
import type { BackendSpec } from '../src/router/config/router-spec.ts';
import { equallyWeighted } from '../src/tables/member.ts';
import { steadyTable } from '../src/tables/steady.ts';
import { eventually, HOST, TestInstance, TestRouter } from './haproxy.ts';
import type { Layout } from './haproxy.ts';
import { ask, type Answer } from './load.ts';

let resources = new AsyncDisposableStack();
afterEach(async () => {
  await resources.disposeAsync();
  resources = new AsyncDisposableStack();
});

const before = steadyTable(undefined, 'login', equallyWeighted(['login-1']));
const moved = steadyTable(before, 'login', equallyWeighted(['login-2']));
const HEADER: UserKey = { kind: 'header', name: 'x-user' };
const COOKIE: UserKey = { kind: 'cookie', name: 'my.sid', assign: false };

type Answering = (request: IncomingMessage, response: ServerResponse) => void;

/** Two instances that respond with their name, and with the headers that the request gives as JSON in `x-answer`. */
class Login {
  readonly router: TestRouter;
  readonly instances: readonly TestInstance[];
  readonly #layout: Layout;
  readonly #key: UserKey;

  private constructor(router: TestRouter, instances: readonly TestInstance[], key: UserKey) {
    this.router = router;
    this.instances = instances;
    this.#key = key;
    const login: BackendSpec = {
      service: 'login',
      readyPath: '/ready',
      stateful: { key, idleMs: 600_000 },
      servers: instances.map(({ name, port }, n) => ({ name, id: n + 1, host: HOST, port, state: 'ready' })),
    };
    this.#layout = { routes: [{ path: '/', service: 'login' }], backends: [login] };
  }

  static async start(key: UserKey): Promise<Login> {
    const instances = await Promise.all(['login-1', 'login-2'].map((name) => new TestInstance(name).start()));
    for (const instance of instances) {
      resources.defer(() => instance.crash());
      instance.answer = answering(instance.name);
    }
    const router = await TestRouter.create();
    resources.defer(() => router.close());
    const login = new Login(router, instances, key);
    await router.writeFiles(login.#layout, 'first', [before]);
    await router.start('first');
    return login;
  }

  /** Makes `login-2` the owner. */
  async move(): Promise<void> {
    await this.router.router.publishTable(moved);
  }

  async reload(generation = 'second'): Promise<void> {
    await eventually('a reload keeps pins', () => this.router.router.pinsSurviveReload());
    await this.router.writeFiles(this.#layout, generation, [moved]);
    await this.router.reload(generation);
    await eventually('the pins are known', () => this.router.router.pinsSurviveReload());
  }

  /** @param headers the response headers */
  ask(user: string, headers: Readonly<Record<string, string | readonly string[]>> = {}): Promise<Answer> {
    const named = this.#key.kind === 'cookie' ? { cookie: `${this.#key.name}=${user}` } : { 'x-user': user };
    return ask(this.router.port, { headers: { ...named, 'x-answer': JSON.stringify(headers) } });
  }

  async pins(): Promise<number[]> {
    return Promise.all([1, 2].map((id) => this.router.router.pinCount('login', id)));
  }
}

function answering(name: string): Answering {
  return (request, response) => {
    const headers = JSON.parse(String(request.headers['x-answer'])) as Record<string, string[]>;
    for (const [header, value] of Object.entries(headers)) response.setHeader(header, value);
    response.end(name);
  };
}

const ENDED = { 'Holdfast-Session': 'ended' };

test('a logged-out user follows the table, delays no drain, and is sticky again after the next login', async () => {
  const login = await Login.start(HEADER);
  const { router } = login.router;
  for (const user of ['ann', 'bob']) assert.equal((await login.ask(user)).body, 'login-1');
  await login.move();
  const answer = await login.ask('ann', ENDED);
  assert.equal(answer.body, 'login-1');
  assert.equal(answer.headers['holdfast-session'], undefined, 'it is for the router');
  assert.deepEqual(await login.pins(), [1, 0]);
  assert.equal(await router.pinOf('login', 'ann'), undefined);
  assert.equal((await login.ask('ann')).body, 'login-2');
  assert.equal((await login.ask('bob')).body, 'login-1');
  await router.publishTable(steadyTable(moved, 'login', equallyWeighted(['login-1'])));
  assert.equal((await login.ask('ann')).body, 'login-2', 'a session that began again is kept');
  assert.equal(await router.pinOf('login', 'ann'), 'login-2');
});

test('a response that ends a session creates no sticky session', async () => {
  const login = await Login.start(HEADER);
  assert.equal((await login.ask('ann', ENDED)).body, 'login-1');
  assert.deepEqual(await login.pins(), [0, 0]);
});

test('requests in flight when a session ends do not revive it', async () => {
  const login = await Login.start(HEADER);
  await login.ask('ann');
  await login.move();
  const [first] = login.instances;
  assert.ok(first !== undefined);
  const held = Promise.withResolvers<() => void>();
  first.answer = (_request, response) => held.resolve(() => response.end('late'));
  const late = login.ask('ann');
  const finish = await held.promise;
  first.answer = answering(first.name);
  await login.ask('ann', ENDED);
  finish();
  assert.equal((await late).body, 'late');
  assert.deepEqual(await login.pins(), [0, 0]);
  assert.equal((await login.ask('ann')).body, 'login-2');
});

test('a logged-out user gets 503 like a new user when the owner is down', async () => {
  const login = await Login.start(HEADER);
  await login.ask('ann');
  await login.move();
  await login.ask('ann', ENDED);
  await login.instances[1]?.crash();
  await eventually('the router sees it down', async () => {
    const { backends } = await login.router.router.observe();
    return backends['login']?.servers.some(({ name, up }) => name === 'login-2' && !up) === true;
  });
  assert.equal((await login.ask('ann')).status, 503);
});

test('an ended session stays ended after a reload', async () => {
  const login = await Login.start(HEADER);
  for (const user of ['ann', 'bob']) await login.ask(user);
  await login.move();
  await login.ask('ann', ENDED);
  await login.reload();
  assert.deepEqual(await login.pins(), [1, 0]);
  assert.equal((await login.ask('ann')).body, 'login-2');
  assert.equal((await login.ask('bob')).body, 'login-1');
});

test('deleting the key cookie ends the session, and deleting another cookie does not', async () => {
  const login = await Login.start(COOKIE);
  const goes = [
    'my.sid=; Path=/; Max-Age=0',
    'my.sid=gone;max-age=-1; HttpOnly',
    'my.sid=; Path=/; Expires=Thu, 01 Jan 1970 00:00:00 GMT',
    'my.sid=deleted; expires=Thu, 01-Jan-1970 00:00:01 GMT; path=/',
  ];
  const stays = [
    'my.sid=ann; Max-Age=3600',
    'my.sid=ann; Max-Age=05',
    'my.sid=ann; Expires=Thu, 01 Jan 2970 19:00:00 GMT',
    'mysid=; Max-Age=0',
    'other=; Max-Age=0',
    'other=my.sid=; Max-Age=0',
  ];
  for (const [n, cookie] of [...goes, ...stays].entries()) await login.ask(`user-${n}`, { 'x-none': cookie });
  await login.move();
  for (const [n, cookie] of [...goes, ...stays].entries()) {
    const answer = await login.ask(`user-${n}`, { 'Set-Cookie': ['first=1', cookie, 'last=1'] });
    assert.deepEqual(answer.headers['set-cookie'], ['first=1', cookie, 'last=1']);
    const next = goes.includes(cookie) ? 'login-2' : 'login-1';
    assert.equal((await login.ask(`user-${n}`)).body, next, cookie);
  }
});

test('a cookie that a service sets is sticky however its value is written', async () => {
  const login = await Login.start(COOKIE);
  const values = ['"abc:9"', '"a b%3A"', '{"a":1,"b":2}', '100%', '%61%00', 'a?b+c'];
  for (const value of values)
    await login.ask('before', { 'set-cookie': ['xmy.sid=x', `my.sid=${value}; Path=/`, 'z=1'] });
  await login.move();
  for (const value of values) assert.equal((await login.ask(value)).body, 'login-1', value);
  assert.equal((await login.ask('x')).body, 'login-2');
});

test('a service that sets the key cookie keeps the user, whoever owns the new key', async () => {
  const login = await Login.start(COOKIE);
  await login.ask('before', { 'set-cookie': ['other=x', 'my.sid=after%20login; Path=/; HttpOnly'] });
  await login.move();
  assert.equal((await login.ask('after%20login')).body, 'login-1');
  assert.equal((await login.ask('somebody')).body, 'login-2');
  // A deleted cookie identifies no user.
  await login.ask('after%20login', { 'set-cookie': 'my.sid=gone; Max-Age=0' });
  assert.equal((await login.ask('gone')).body, 'login-2');
});
