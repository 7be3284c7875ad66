import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countsIn, summary, withoutSkips, type Outcome } from './outcome.ts';

const closing = (tests: number, failed: number): string =>
  `ℹ tests ${tests}\nℹ suites 0\nℹ pass ${tests - failed}\nℹ fail ${failed}\nℹ cancelled 0\nℹ skipped 0\nℹ todo 0\n`;
const green: Outcome = {
  name: 'a.test.ts',
  isGreen: true,
  text: `✔ works (1ms)\n${closing(3, 0)}`,
  logs: [],
  seconds: 1,
};
const red: Outcome = {
  name: 'b.test.ts',
  isGreen: false,
  text: `✖ breaks (2ms)\n${closing(2, 1)}\n✖ failing tests:\n\ntest at b.test.ts:7:1\n✖ breaks (2ms)\n  Error: no\n`,
  logs: [
    { test: 'breaks', process: 'mariadbd', end: 'out of luck\n' },
    { test: 'works', process: 'mariadbd', end: 'all is well\n' },
  ],
  seconds: 2,
};

test("the totals of all files are printed in node's format", () => {
  assert.match(summary([green, red], 3), /\nℹ tests 5\nℹ suites 0\nℹ pass 4\nℹ fail 1\n/);
});

test('a failure is repeated with its location and the last output of its processes', () => {
  const text = summary([green, red], 3);
  assert.match(
    text,
    /test at b\.test\.ts:7:1\n✖ breaks \(2ms\)\n {2}Error: no\n--- .*mariadbd.*breaks\nout of luck\n/,
  );
  assert.doesNotMatch(text, /all is well/);
  assert.match(text, /\n✖ b\.test\.ts\n$/);
});

test('a process that exits before its tests finish counts as failed', () => {
  const early: Outcome = { ...red, text: 'Segmentation fault' };
  assert.equal(countsIn(early.text), undefined);
  assert.match(summary([green, early], 3), /ℹ tests 4\n(.*\n)*ℹ fail 1\n/);
  assert.match(summary([early], 3), /✖ b\.test\.ts\nSegmentation fault\n/);
});

test('the files that took longest come first', () => {
  assert.match(summary([green, red], 3), /The longest:\n +2 s {2}b\.test\.ts\n +1 s {2}a\.test\.ts\n/);
});

test('what was skipped is named with its reason', () => {
  const text = `${green.text}﹣ needs a disk (0.1ms) # only for root\n`;
  assert.match(summary([{ ...green, text }], 3), /Skipped:\n {2}needs a disk \(0\.1ms\) # only for root\n/);
  assert.doesNotMatch(summary([green], 3), /Skipped/);
});

test('the linter counts as no test when it finds nothing, and as a failure when it does', () => {
  const linter: Outcome = { ...green, name: 'lint', text: 'Found 0 warnings' };
  assert.match(summary([green, linter], 3), /ℹ tests 3\n(.*\n)*ℹ fail 0\n/);
  assert.match(summary([green, { ...linter, isGreen: false }], 3), /ℹ fail 1\n/);
});

test('where nothing may be skipped, a skipped test is a failure that names it', () => {
  const skipping = { ...green, text: `﹣ upgrades (1ms) # no history\n${green.text}` };
  assert.equal(withoutSkips(green), green);
  assert.equal(withoutSkips(skipping).isGreen, false);
  assert.match(summary([withoutSkips(skipping)], 1), /No test may be skipped here:\n {2}upgrades/);
});
