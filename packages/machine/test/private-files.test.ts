/** A service that serves every file that it can reach, in whichever way a URL names it. */
import assert from 'node:assert/strict';
import { readdir } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { test } from 'node:test';
import { ask } from '@holdfast/router/testing/load';
import { AppFolder } from './app-folder.ts';
import { eventually } from '@holdfast/router/testing/haproxy';

const SERVER = `const { createServer } = require('node:http');
const { readFile } = require('node:fs');
const { normalize } = require('node:path');
const { unescape } = require('node:querystring');
const serve = ({ url }, response) => {
  const path = unescape(unescape(url)).replace(/^http:..[^/]*|;[^/]*/g, '').replaceAll('\\\\', '/');
  readFile('.' + normalize('/' + path), (error) => response.end(error ? 'page' : 'file'));
};
createServer(serve).listen(process.env.PORT, process.env.HOST);
`;

const ARCHIVE = 'data/späte (1); kopien';
const FILE = `name: shop
services:
  web: { run: node web.cjs, instances: { min: 1 } }
routes: { /: web, /app: web }
router: { port: 0, stripPrefix: [/app] }
database: { topology: single, memory: 16Mi }
backup: { to: "./${ARCHIVE}" }
`;

const everyByte = (text: string): string => Buffer.from(text).toString('hex').replaceAll(/../g, '%$&');

/** The server reads a semicolon as the start of a parameter, so only the router's response tells whether it was asked. */
function spellings(path: string): string[] {
  const plain = path.split('/').map(encodeURIComponent).join('/');
  return [
    ...['/', '//', '/a/../', '/app/', '/?/../', 'http://shop.example/'].map((start) => start + plain),
    ...['//', '/./', '/a%0a/../', '\\', '%2F', ';a=b/'].map((slash) => `/${plain.replaceAll('/', slash)}`),
    `/${everyByte(path)}`,
    `/${everyByte(everyByte(path))}`,
  ];
}

test('no request reaches the state folder, an archive or a dump, however it is spelled', async () => {
  await using app = await AppFolder.create(FILE);
  await app.write('web.cjs', SERVER);
  await app.write('data/logo.txt', 'logo');
  await app.must('up', '--detach');
  const port = await app.routerPort();
  const responseTo = (path: string): Promise<string> =>
    ask(port, { path, headers: { host: 'shop.example' } }).then(
      ({ status, body }) => (status === 200 ? body : 'refused'),
      () => 'refused',
    );
  for (const path of spellings('data/logo.txt')) assert.equal(await responseTo(path), 'file', path);
  await eventually('a backup exists', async () => (await app.run(['backup', 'status'])).code === 0);
  await app.must('database', 'dump', 'data/shop.sql.gz');

  const entries = await readdir(join(app.path, ARCHIVE), { recursive: true, withFileTypes: true });
  const archived = entries.flatMap((one) =>
    one.isFile() ? relative(app.path, join(one.parentPath, one.name)) : [],
  );
  assert.ok(archived.some((path) => path.endsWith('.mbstream')));
  const own = ['.holdfast/generated/database/holdfast', 'holdfast.yaml', 'data/shop.sql.gz', ...archived];
  const assertHidden = async (): Promise<void> => {
    for (const path of [...own.flatMap(spellings), '/.HOLDFAST/a', '/data/shop.sql'])
      assert.equal(await responseTo(path), 'refused', path);
  };
  await assertHidden();
  for (const path of [`/${encodeURI(ARCHIVE)}/17`, '/data/log/2027', '/www.holdfast.example/', '/?q=100%'])
    assert.equal(await responseTo(path), 'page', path);

  // The router is reloaded, and the former archive is still there.
  await app.edit(`./${ARCHIVE}`, './other');
  await app.edit('port: 0', 'port: 0, retryReads: false');
  await app.must('up', '--detach');
  await assertHidden();
  const dump = await app.run(['database', 'dump', 'export']);
  assert.deepEqual([dump.code, /may serve to visitors/.test(dump.stderr)], [2, true]);
});
