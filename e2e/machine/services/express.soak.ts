/** An Express application keeps its users by one line: the store of express-session. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { services } from '@holdfast/testing/services';
import { instanceOf, statusWhen } from '@holdfast/machine/testing/running-services';

const YAML = `name: shop
services:
  web:
    run: "${services.expressShop}"
    stateful: { key: { cookie: browser, assign: true }, handoff: true }
`;
const NAMES = Array.from({ length: 12 }, (_, index) => `user-${index}`);

/** Keeps cookies. */
class Browser {
  readonly #cookies = new Map<string, string>();

  readonly #url: string;

  constructor(url: string) {
    this.#url = url;
  }

  async ask(path: string, method = 'GET'): Promise<string> {
    const cookie = [...this.#cookies].map(([name, value]) => `${name}=${value}`).join('; ');
    const send = (): Promise<Response> => fetch(`${this.#url}${path}`, { method, headers: { cookie } });
    // As browsers do when a connection that they have kept ends instead of an answer (RFC 9110, 9.2.2).
    const response = await (method === 'GET' ? send().catch(send) : send());
    for (const line of response.headers.getSetCookie()) {
      const [, name = '', value = ''] = /^([^=]+)=([^;]*)/.exec(line) ?? [];
      this.#cookies.set(name, value);
    }
    const text = await response.text();
    assert.equal(response.status, 200, `${method} ${path}: ${response.status} ${text}`);
    return text;
  }

  async seen(): Promise<{ name?: string; visits?: number; instance: string }> {
    return JSON.parse(await this.ask('/')) as { name?: string; visits?: number; instance: string };
  }
}

test('users of an Express application stay logged in while instances die and are replaced', async () => {
  await using app = await AppFolder.create(YAML);
  await app.must('up', '--detach');
  const url = `http://127.0.0.1:${await app.routerPort()}`;
  const browsers = NAMES.map(() => new Browser(url));
  await Promise.all(browsers.map((browser, at) => browser.ask(`/login?name=${NAMES[at]}`, 'POST')));
  const all = async (visits: number): Promise<Set<string>> => {
    const seen = await Promise.all(browsers.map((browser) => browser.seen()));
    assert.deepEqual(
      seen.map(({ name, visits }) => [name, visits]),
      NAMES.map((name) => [name, visits]),
    );
    return new Set(seen.map(({ instance }) => instance));
  };
  assert.equal((await all(1)).size, 2, 'both instances have users');
  await statusWhen(app, 'every session has its copy', ({ services: [web] }) => {
    return web?.copies?.alone === 0 && web.copies.incomplete === 0 && web.copies.pending === 0;
  });
  process.kill(instanceOf(await app.status(), 'web-1').pid ?? 0, 'SIGKILL');
  await all(2);
  await app.must('restart', 'web');
  await all(3);
  const [first = assert.fail()] = browsers;
  await first.ask('/logout', 'POST');
  assert.equal((await first.seen()).name, undefined);
  assert.equal((await new Browser(url).seen()).name, undefined, 'somebody else is nobody yet');
});
