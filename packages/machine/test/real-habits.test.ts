/** Services with the habits of real ones: fingerprinted scripts, long uploads, a management port, and instances that fall sick. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { ask, askAs } from '@holdfast/router/testing/load';
import { LoadLoop } from '@holdfast/testing/load-loop';
import { until } from '@holdfast/testing/until';
import { AppFolder } from './app-folder.ts';
import { instanceOf, statusWhen } from './running-services.ts';

const WITHIN = 120_000;
const SERVER = `
const { BUILD, HOST, PORT, INSTANCE, HOLDFAST_PORT_HEALTH } = process.env;
const { createServer } = require('node:http');
createServer({ keepAliveTimeout: 120_000 }, (request, response) => {
  if (request.method === 'PUT') return void request.toArray().then((parts) => response.end(String(Buffer.concat(parts).length)));
  if (request.url === '/page') return response.end('/app-' + BUILD + '.js');
  if (request.url.endsWith('.js')) response.statusCode = request.url === '/app-' + BUILD + '.js' ? 200 : 404;
  response.end(INSTANCE);
}).listen(PORT, HOST);
if (HOLDFAST_PORT_HEALTH)
  createServer((_, response) => {
    const isSick = require('node:fs').existsSync('sick-' + INSTANCE);
    response.writeHead(isSick ? 503 : 200).end(isSick ? 'the pool is exhausted' : '');
  }).listen(HOLDFAST_PORT_HEALTH, HOST);
`;
const run = JSON.stringify(`'${process.execPath}' server.cjs`);
const CHECK = `{ command: 'if test -e "sick-$INSTANCE"; then echo "lost my peers"; exit 1; fi', timeout: 1m }`;
const FILE = `name: app
services:
  web: { run: ${run}, env: { BUILD: { value: one } }, health: ${CHECK}, stop: 1s }
  strict: { run: ${run}, stateful: { key: { header: x-user } }, health: ${CHECK} }
  shared: { run: ${run}, stateful: { key: { header: x-user }, affinity: preferred }, health: { port: 9000, timeout: 1m } }
routes: { /strict: strict, /shared: shared, /: web }
`;

let app: AppFolder;
let port: number;

before(async () => {
  app = await AppFolder.create(FILE, { files: { 'server.cjs': SERVER } });
  await app.must('up', '--detach');
  port = await app.routerPort();
});
after(() => app.dispose());

/** Returns the instance, or else the status, that each of 40 users gets. */
async function visit(service: string, group: string): Promise<string[]> {
  const users = Array.from({ length: 40 }, (_, index) => `${group}-${index}`);
  const answers = await Promise.all(users.map((user) => askAs(port, user, { path: `/${service}` })));
  return answers.map(({ status, body }) => (status === 200 ? body : String(status)));
}

test("a sick instance gets no new users and keeps only strict ones, and status has its check's answer", async () => {
  const services = ['web', 'strict', 'shared'];
  const known = { strict: await visit('strict', 'known'), shared: await visit('shared', 'known') };
  for (const service of services) await app.write(`sick-${service}-1`, '');
  await statusWhen(app, 'all three are unready', (status) =>
    services.every((service) => instanceOf(status, `${service}-1`).state === 'unready'),
  );
  for (const service of services)
    await until(`${service}-1 gets no new users`, WITHIN, async () =>
      (await visit(service, crypto.randomUUID())).every((instance) => instance === `${service}-2`),
    );
  assert.ok(known.strict.includes('strict-1') && known.shared.includes('shared-1'));
  assert.deepEqual(await visit('strict', 'known'), known.strict);
  assert.deepEqual(new Set(await visit('shared', 'known')), new Set(['shared-2']));
  const { stdout } = await app.run(['status']);
  assert.match(stdout, /the health check of strict-1 says\n {2}lost my peers/);
  assert.match(stdout, /the health check of shared-1 says\n {2}the pool is exhausted/);

  await app.write('sick-web-2', '');
  await until(
    'with none ready, both serve',
    WITHIN,
    async () => new Set(await visit('web', 'any')).size === 2,
  );
  for (const id of ['web-1', 'web-2', 'strict-1', 'shared-1']) await rm(join(app.path, `sick-${id}`));
  await statusWhen(app, 'all is well', ({ state }) => state === 'ready');
  assert.deepEqual(await visit('shared', 'known'), known.shared);
  assert.ok((await visit('strict', 'later')).includes('strict-1'));
});

test('with preferred affinity, a release waits for no session', async () => {
  await visit('shared', 'known');
  await app.must('restart', 'shared');
  assert.deepEqual(new Set(await visit('shared', 'known')), new Set(['shared-3', 'shared-4']));
});

class Browsers extends LoadLoop {
  readonly scripts = new Set<string>();

  constructor() {
    super();
    this.repeat(async () => {
      const { body: path } = await ask(port, { path: '/page' });
      await this.pause(20);
      this.scripts.add(`${path} ${(await ask(port, { path })).status}`);
    });
  }
}

test('in a release every page gets its script, and an upload outlasts the time to stop', async () => {
  await using browsers = new Browsers();
  const upload = request({ host: '127.0.0.1', port, method: 'PUT', agent: false });
  const response = once(upload, 'response');
  let sent = 0;
  const send = (): void => {
    upload.write(Buffer.alloc(10_000));
    sent += 10_000;
  };
  await until('a page has loaded', WITHIN, async () => browsers.scripts.size > 0);
  send();
  await app.edit('value: one', 'value: two');
  const released = app.must('up', '--detach');
  await statusWhen(
    app,
    "the upload's instance has drained for longer than any other would",
    ({ services }) => {
      send();
      const old = services[0]?.instances.filter(({ id }) => ['web-1', 'web-2'].includes(id)) ?? [];
      return (
        old.length === 1 && old.every(({ state, since }) => state === 'leaving' && Date.now() - since > 3_000)
      );
    },
  );
  upload.end();
  assert.equal(await text((await response)[0]), String(sent));
  await released;
  await browsers.end();
  assert.deepEqual(browsers.scripts, new Set(['/app-one.js 200', '/app-two.js 200']));
});
