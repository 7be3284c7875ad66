import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { readPlaceholders, replacePlaceholders } from './placeholders.ts';

test('placeholders get the values of a flyway.conf, and those without one are named', () => {
  const settings = readPlaceholders('# ours\nflyway.placeholders.site = https://a.org/?b=c\nflyway.url=x\n');
  assert.deepEqual(replacePlaceholders("'${site}', '${ site}', '${site}', '${x}', '${x}'", settings), {
    text: "'https://a.org/?b=c', '${ site}', 'https://a.org/?b=c', '${x}', '${x}'",
    missing: ['x'],
  });
});

test('placeholder replacement can be turned off, or use other delimiters', () => {
  const off = readPlaceholders('flyway.placeholderReplacement=false');
  assert.deepEqual(replacePlaceholders('${x}', off), { text: '${x}', missing: [] });
  const other = readPlaceholders(
    'flyway.placeholderPrefix=#[\nflyway.placeholderSuffix=]\nflyway.placeholders.x=1',
  );
  assert.equal(replacePlaceholders('#[x] ${x}', other).text, '1 ${x}');
});

test("a name may contain a colon, like Flyway's built-in placeholders", () => {
  const settings = readPlaceholders('flyway.placeholders.flyway:defaultSchema=app');
  assert.deepEqual(replacePlaceholders("${flyway:defaultSchema} ${a name} ${', x, '}", settings), {
    text: "app ${a name} ${', x, '}",
    missing: ['a name'],
  });
});

test('nothing else of a flyway.conf is kept', () => {
  const text = 'flyway.password=secret\n  flyway.placeholders.a=1\nflyway.user=me\n';
  assert.deepEqual(readPlaceholders(text).settings, ['flyway.placeholders.a=1']);
});

test('text without a placeholder is never changed', async () => {
  const settings = readPlaceholders('flyway.placeholders.a=1');
  const plain = fc
    .string({ unit: fc.constantFrom('$', '{', '}', 'a', ' ') })
    .filter((text) => !/\$\{[^}]*\}/.test(text));
  await fc.assert(fc.property(plain, (text) => assert.equal(replacePlaceholders(text, settings).text, text)));
});
