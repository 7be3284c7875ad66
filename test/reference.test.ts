import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse } from 'yaml';
import { appFromData, parseApp } from '@holdfast/spec/parse';
import { SECTIONS } from '../scripts/reference-examples.ts';
import { commandReference, fileReference, referencePages } from '../scripts/reference.ts';

test('the reference pages match the schema and the command line', () => {
  for (const [file, text] of Object.entries(referencePages())) {
    const written = readFileSync(new URL(`../${file}`, import.meta.url), 'utf8');
    assert.equal(written, text, `${file} is stale: npm run reference`);
  }
});

test('every example in the reference is valid, and uses a key of its own section', () => {
  const minimal = { name: 'shop', services: { web: { run: 'node web.js' } } };
  for (const { title, keys, example } of SECTIONS) {
    assert.doesNotThrow(() => appFromData({ ...minimal, ...(parse(example) as object) }), title);
    assert.ok(
      keys.some((key) => example.includes(`${key.split('.').at(-1)}:`)),
      title,
    );
  }
});

test('the file in the README is valid', () => {
  const readme = readFileSync(new URL('../README.md', import.meta.url), 'utf8');
  const [, file = ''] = /```yaml\n([^]*?)```/.exec(readme) ?? [];
  assert.equal(parseApp(file, 'README.md').name, 'community');
});

test('the reference gives the type of each key, with its unit', () => {
  const page = fileReference();
  for (const row of [
    '| `services.NAME.stop` | duration | `10s` |',
    '| `database.memory` | size | `128Mi` |',
    '| `router.port` | integer, 0 to 65535 | `8080` |',
    '| `routes` | map of strings |',
    '| `name` | string | required |',
  ])
    assert.ok(page.includes(row), row);
});

test('the reference also lists the commands that only Holdfast runs', () => {
  const page = commandReference();
  for (const name of ['controller', 'router', 'agent', 'drain', 'load', 'ledger serve'])
    assert.ok(page.includes(`\n## holdfast ${name}\n`), name);
});
