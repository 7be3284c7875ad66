import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeGone, removedNames, isNamed, schemaNames, wordsOf } from './schema-names.ts';

const table = (name: string, ...columns: readonly string[]): [string, string] => [
  `table ${name}`,
  [
    `CREATE TABLE \`${name}\` (`,
    ...columns.map((column) => `  ${column},`),
    '  PRIMARY KEY (`id`)',
    ') ENGINE=InnoDB',
  ].join('\n'),
];
const id = '`id` int(11) NOT NULL';
const view = (name: string, definition: string): [string, string] => [
  `view ${name}`,
  `VIEW_DEFINITION: ${definition}`,
];

const gone = (before: [string, string][], after: [string, string][]): string[] =>
  removedNames(schemaNames(new Map(before)), schemaNames(new Map(after))).map(describeGone);

test('dropped and renamed tables and columns are distinguished', () => {
  const guests = table('guests', id, '`mail` varchar(99) DEFAULT NULL', '`Phone` text DEFAULT NULL');
  assert.deepEqual(gone([guests], []), ['the table guests is gone']);
  assert.deepEqual(gone([guests], [[`table people`, guests[1].replace('guests', 'people')]]), [
    'the table guests is called people now',
  ]);
  assert.deepEqual(
    gone([guests], [table('guests', id, '`address` varchar(99) DEFAULT NULL', '`phone` int(11)')]),
    ['the column mail of guests is called address now'],
  );
  assert.deepEqual(gone([guests], [table('guests', id, '`mail` text', '`more` int(11)')]), [
    'the column phone of guests is gone',
  ]);
});

test('a view that replaces a table has its own columns, and not those of its subqueries', () => {
  const guests = table('guests', id, '`mail` varchar(99) DEFAULT NULL');
  const select =
    'select `p`.`id` AS `id`,(select max(`x`.`a`) AS `inner` from `x`) AS `mail` from (select 1 AS `other`) `p`';
  assert.deepEqual(gone([guests], [view('guests', select)]), []);
  assert.deepEqual(gone([view('guests', select)], [view('guests', 'select 1 AS `id` from `x`')]), [
    'the column mail of guests is gone',
  ]);
});

test('a statement uses a column when it names it and no other table of the statement has one of that name', () => {
  const present = schemaNames(new Map([table('guests', id), table('hosts', id, '`mail` text')]));
  const mail = { kind: 'table', name: 'guests', column: 'mail' };
  const uses = (sql: string): boolean => isNamed(mail, { words: wordsOf(sql), present });
  assert.equal(uses('INSERT INTO `guests` (id, `Mail`) VALUES (?, ?)'), true);
  assert.equal(uses("SELECT id FROM guests WHERE 'mail' = ?"), false);
  assert.equal(uses('SELECT mail FROM hosts'), false);
  assert.equal(uses('SELECT h.mail FROM hosts h JOIN guests g USING (id)'), false);
});
