import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LintFinding } from './finding.ts';
import { describeReport, githubAnnotations, problemAnnotations } from './lint-report.ts';

const finding: LintFinding = {
  rule: 'breaks-statement',
  severity: 'error',
  file: 'V2__x.sql',
  line: 3,
  statement: 'DROP VIEW v',
  message: 'refused',
  uses: [{ statement: 'by name', seen: ['shop', 'admin'], what: "100% of table 'v'", until: 'V2__x.sql:4' }],
  rewrite: 'leave no gap',
};
const report = { findings: [finding], unchecked: ['something'], statements: 2, tried: 1, untried: [] };

test('a report has the location, the rule, the affected statements and the advice', () => {
  assert.deepEqual(describeReport(report), [
    'V2__x.sql:3: error breaks-statement: refused',
    '    DROP VIEW v',
    "    - by name (sent by shop, admin): 100% of table 'v' (until V2__x.sql:4 has run)",
    '    instead: leave no gap',
    'not checked:',
    '    something',
    '2 statements: 1 error, 0 warnings',
  ]);
});

test('an annotation is one line, whatever its text contains', () => {
  assert.deepEqual(githubAnnotations('db/migrations/', report), [
    "::error file=db/migrations/V2__x.sql,line=3,title=breaks-statement::refused%0Aby name (sent by shop, admin): 100%25 of table 'v' (until V2__x.sql:4 has run)%0Ainstead: leave no gap",
    '::notice title=not checked::something',
  ]);
});

test('a recorded statement that could not be tried stands out', () => {
  const untried = [{ statement: 'add', reason: "Duplicate entry 'x'" }];
  const text = `"add" does not work before the migration: Duplicate entry 'x'`;
  const open = { ...report, findings: [], unchecked: [text, 'something'], untried };
  assert.deepEqual(describeReport(open).slice(3), [
    '2 statements: 0 errors, 0 warnings',
    '1 recorded statement could not be tried, and may break: add rows or values to the recording that make them work, or remove statements that are no longer sent',
  ]);
  assert.deepEqual(githubAnnotations('db', open), [
    `::warning title=not checked::${text}`,
    '::notice title=not checked::something',
  ]);
});

test('invalid files are annotated at their location', () => {
  const problems = [
    'V2__b.sql: has version 2, as V2__a.sql has',
    'V3__c.sql:7: differs\nhere',
    'V4__d.sql has not been applied',
    'a.sql (one), b.sql (two): not alike',
  ];
  assert.deepEqual(problemAnnotations('db/migrations', problems), [
    '::error file=db/migrations/V2__b.sql,line=1,title=migrations::has version 2, as V2__a.sql has',
    '::error file=db/migrations/V3__c.sql,line=7,title=migrations::differs%0Ahere',
    '::error file=db/migrations/V4__d.sql,line=1,title=migrations::has not been applied',
    '::error title=migrations::a.sql (one), b.sql (two): not alike',
  ]);
});
