import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Schema } from '../schema/fingerprint.ts';
import { schemaDifference } from '../schema/schema-difference.ts';
import type { MigrationStep } from '../shadow/dry-run.ts';
import { lostFindings, lostNames, namedUses, requiredColumns } from './unrecorded.ts';

const guests = (...columns: readonly string[]): Schema =>
  new Map([
    [
      'table guests',
      ['CREATE TABLE `guests` (', ...columns.map((one) => `  ${one},`), ') ENGINE=InnoDB'].join('\n'),
    ],
  ]);
const id = '`id` int(11) NOT NULL AUTO_INCREMENT';
const mail = '`mail` varchar(99) DEFAULT NULL';
const known = guests(id, mail);
const step = (phase = 'expand'): MigrationStep =>
  ({
    file: { file: 'V2__x.sql', phase },
    statement: { line: 1, sql: 'x', allowances: [] },
  }) as unknown as MigrationStep;

test('removing a name that the running version knows is a warning, except in a contract migration', () => {
  const after = guests(id);
  const lost = { names: lostNames({ known, changed: schemaDifference(after, known) }), unheard: [] };
  const [found] = lostFindings([{ ...lost, step: step() }], after);
  assert.equal(found?.severity, 'warning');
  assert.match(found?.message ?? '', /the column mail of guests is gone/);
  assert.deepEqual(lostFindings([{ ...lost, step: step('contract') }], after), []);
  assert.deepEqual(lostFindings([{ ...lost, step: step() }], known), []);
});

test('what the migration added may be removed again', () => {
  assert.deepEqual(lostNames({ known: guests(id), changed: schemaDifference(guests(id), known) }), []);
});

test('a statement that cannot be replayed breaks if it uses a removed name', () => {
  const after = guests(id);
  const names = lostNames({ known, changed: schemaDifference(after, known) });
  const unheard = ['INSERT INTO guests (mail) VALUES (?)', 'SELECT id FROM guests'].map((statement) => ({
    statement,
    parameters: [],
  }));
  const uses = namedUses([{ step: step(), names, unheard }], after);
  assert.deepEqual(
    uses.map(({ recorded, difference }) => [recorded.statement, difference.code]),
    [['INSERT INTO guests (mail) VALUES (?)', 1054]],
  );
});

test('a required column is reported, unless it has a default or a trigger supplies one', () => {
  const required = (column: string, more: Schema = new Map()): string[] => {
    const after = new Map([...guests(id, mail, column), ...more]);
    return requiredColumns({ known, changed: schemaDifference(after, known) }, after);
  };
  assert.deepEqual(required("`city` text NOT NULL COMMENT 'no DEFAULT'"), ['guests.city']);
  assert.deepEqual(required("`city` varchar(9) NOT NULL DEFAULT ''"), []);
  assert.deepEqual(required('`city` varchar(9) GENERATED ALWAYS AS (`mail`) VIRTUAL'), []);
  const trigger = 'EVENT_MANIPULATION: INSERT\nEVENT_OBJECT_TABLE: guests\nACTION_TIMING: BEFORE';
  assert.deepEqual(required('`city` text NOT NULL', new Map([['trigger t', trigger]])), []);
});
