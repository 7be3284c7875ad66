/** Checks that the docs, docs/promises.md and the soak's parts name only test files that exist, and all of them. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { isTestFile } from './test-files.ts';

const page = readFileSync('docs/promises.md', 'utf8');
/** Tests are named like `machine/kill` or `src/controller/reconcile`. */
const named = new Set([...page.matchAll(/`([a-z-]+\/[a-z0-9/.-]+)`/g)].map(([, name = '']) => name));
const found = readdirSync('test', { recursive: true, encoding: 'utf8' })
  .filter((file) => isTestFile(file, true))
  .map((file) => file.replace(/(\.test)?\.ts$/, ''));

test('every test is named with its promise', () => {
  const missing = found.filter(
    (name) => !named.has(name) && !named.has(`test/${name}`) && !name.startsWith('runner/'),
  );
  assert.deepEqual(missing, []);
});

test('every test that is named is there', () => {
  const isThere = (name: string): boolean =>
    found.includes(name) || existsSync(`${name}.test.ts`) || existsSync(name);
  assert.deepEqual(
    [...named].filter((name) => !isThere(name)),
    [],
  );
});

test('a test that another page names is there', () => {
  const pages = ['.', 'docs', 'docs/decisions', 'test/cluster']
    .flatMap((folder) => readdirSync(folder).map((file) => `${folder}/${file}`))
    .filter((file) => file.endsWith('.md'));
  const wrong = pages.flatMap((file) =>
    [...readFileSync(file, 'utf8').matchAll(/`([a-z-]+\/[\w/.-]+\.(?:test|soak)\.ts)`/g)]
      .filter(([, name = '']) => !existsSync(name))
      .map(([, name]) => `${file}: ${name}`),
  );
  assert.deepEqual(wrong, []);
});
