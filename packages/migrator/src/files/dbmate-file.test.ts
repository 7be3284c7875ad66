import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { hasUpDirective, readUpSections } from './dbmate-file.ts';

test('a section ends where the other begins, or with the file', () => {
  assert.equal(
    readUpSections('-- migrate:up\nSELECT 1;\n-- migrate:down\nSELECT 2;').text,
    '-- migrate:up\nSELECT 1;\n',
  );
  assert.equal(readUpSections('-- x\n--migrate:up\nSELECT 1;').text, '\n--migrate:up\nSELECT 1;');
});

test('every up section is read, with its original line numbers', () => {
  const down = '-- migrate:down\nDROP TABLE a;\n';
  const text = `-- migrate:up\nSELECT 1;\n${down}-- dbmate:up transaction:true\nSELECT 2;\n`;
  const expected = '-- migrate:up\nSELECT 1;\n\n\n-- dbmate:up transaction:true\nSELECT 2;\n';
  assert.equal(readUpSections(text + down).text, expected);
  assert.equal(readUpSections(text).text, expected);
});

test('from any mixture of sections exactly the up lines remain', async () => {
  const section = fc.record({
    isUp: fc.boolean(),
    lines: fc.array(fc.constantFrom('SELECT 1;', '', '-- x')),
  });
  await fc.assert(
    fc.property(fc.array(section), (sections) => {
      const all = [{ isUp: true, lines: [] as string[] }, ...sections];
      const text = all.map(({ isUp, lines }) => [isUp ? '-- migrate:up' : '-- migrate:down', ...lines]);
      const left = all.map(({ isUp, lines }) =>
        isUp ? ['-- migrate:up', ...lines] : ['', ...lines.map(() => '')],
      );
      assert.equal(readUpSections(text.flat().join('\n')).text.trimEnd(), left.flat().join('\n').trimEnd());
    }),
  );
});

test('what dbmate would not run is reported with its line', () => {
  const problems = (text: string): unknown[] =>
    readUpSections(text).problems.map(({ line, message }) => [line, message]);
  assert.deepEqual(problems('-- x\nSELECT 1;\n-- migrate:up\nSELECT 2;'), [
    [2, 'only comments may come before -- migrate:up'],
  ]);
  assert.deepEqual(problems('-- migrate:down\n\n-- migrate:up\n'), [
    [1, '-- migrate:down comes before -- migrate:up'],
  ]);
  assert.deepEqual(problems('-- migrate:up\n-- migrate:down\n-- migrate:down\n'), [
    [3, '-- migrate:down has no -- migrate:up of its own'],
  ]);
  assert.deepEqual(problems('\n-- migrate:up once:true\n'), [[2, '-- migrate:up has no option "once:true"']]);
  assert.deepEqual(problems('-- migrate:up transaction:true\n'), []);
  assert.deepEqual(problems('-- migrate:up transaction: False -- an index\n'), []);
});

test('a section without a transaction is recognized by its directive or by a separate line', () => {
  const isWithout = (text: string): boolean => readUpSections(text).withoutTransaction;
  assert.ok(isWithout('-- migrate:up\n-- migrate:down\n-- migrate:up transaction:false'));
  assert.ok(isWithout('-- dbmate transaction:false\n-- migrate:up\n'));
  assert.ok(!isWithout('-- migrate:up\n-- migrate:down transaction:false'));
});

test('only a directive at the start of a line counts', () => {
  assert.ok(hasUpDirective('-- migrate:up'));
  assert.ok(hasUpDirective('SELECT 1;\n-- migrate:up transaction:false\n'));
  assert.ok(!hasUpDirective("SELECT '-- migrate:up'"));
  assert.ok(!hasUpDirective('-- migrate:upward'));
});
