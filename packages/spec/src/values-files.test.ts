import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { mergeValues } from './parse-file.ts';
import { parseMergedApp, type ParsedApp } from './parse.ts';

const BASE = `name: shop
services:
  web:
    image: web:1
    env: { MODE: { value: test }, DEBUG: { value: '1' } }
smoke: [{ path: /a }, { path: /b }]
`;

function merged(base: string, ...values: string[]): ParsedApp {
  const files = values.map((text, index) => ({ name: `${index + 1}.yaml`, text }));
  return parseMergedApp([{ name: 'holdfast.yaml', text: base }, ...files]);
}

test('later files win, maps are merged, lists are replaced, and null removes a key', () => {
  const first = 'services: { web: { image: "web:2", env: { DEBUG: null } } }\nsmoke: [{ path: /c }]';
  assert.deepEqual(merged(BASE, first, '# nothing', 'services: { web: { image: "web:3" } }').spec, {
    name: 'shop',
    services: { web: { image: 'web:3', env: { MODE: { value: 'test' } } } },
    smoke: [{ path: '/c' }],
  });
});

test('only the merged result must be valid', () => {
  assert.equal(
    merged('services: { web: {} }', 'name: shop\nservices: { web: { image: "web:1" } }').app.name,
    'shop',
  );
});

test('each problem is reported in the file that causes it', () => {
  assert.throws(
    () => merged(`${BASE}testing: perhaps\n`, '\nservices:\n  web:\n    instances: { mni: 3 }', 'name: shop'),
    {
      message:
        /^holdfast\.yaml:7:10 {2}testing: .*\n1\.yaml:4:18 {2}services\.web\.instances\.mni: unknown key[^\n]*$/,
    },
  );
  assert.throws(() => merged(BASE, 'a: [', 'name: shop'), { message: /^1\.yaml:1:/ });
  assert.throws(() => merged(BASE, '- a list'), { message: /^1\.yaml:1:1 {2}expected a map/ });
});

test('merging a file twice, or an empty map, changes nothing', async () => {
  const map = fc.dictionary(
    fc.constantFrom('a', 'b'),
    fc.oneof(fc.nat(), fc.constant(null), fc.dictionary(fc.constantFrom('a', 'b'), fc.option(fc.nat()))),
  );
  await fc.assert(
    fc.property(map, map, (base, over) => {
      const once = JSON.stringify(mergeValues(base, over));
      assert.equal(JSON.stringify(mergeValues(JSON.parse(once), over)), once);
      assert.equal(JSON.stringify(mergeValues(base, {})), JSON.stringify(base));
    }),
  );
});
