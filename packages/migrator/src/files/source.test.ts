import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { UserError } from '@holdfast/base';
import { flywayChecksum } from '../adopt/flyway-checksum.ts';
import { compareVersions } from './migration-set.ts';
import { withFlywayPlaceholders } from './flyway-in-use.ts';
import { blockersOf } from './blockers.ts';
import { parseMigrations } from './source.ts';
import { NOT_UTF8 } from './text.ts';

function source(
  file: string,
  content: string | Uint8Array = 'SELECT 1;',
): { file: string; content: Uint8Array } {
  return { file, content: typeof content === 'string' ? Buffer.from(content) : content };
}

/** Returns the problems that are reported when none of the files is applied yet. */
function problems(...sources: { file: string; content: Uint8Array }[]): string[] {
  try {
    const set = parseMigrations('migrations', sources);
    return blockersOf(set, set.files);
  } catch (error) {
    assert.ok(error instanceof UserError);
    return error.message
      .split('\n')
      .slice(1)
      .map((line) => line.trim());
  }
}

test('files are ordered by the numbers of their versions', () => {
  const names = [
    'V10__x.sql',
    'V2__x.sql',
    'V1.2__x.sql',
    'V1_10__x.sql',
    'V1__x.sql',
    'V20241122103000__x.sql',
  ];
  const set = parseMigrations(
    'm',
    names.map((name) => source(name)),
  );
  assert.deepEqual(
    set.files.map(({ version }) => version),
    ['1', '1.2', '1.10', '2', '10', '20241122103000'],
  );
});

test('the order of versions is total', async () => {
  const numbers = fc.array(fc.nat(20), { minLength: 1, maxLength: 3 }).map((parts) => parts.join('.'));
  const version = fc.oneof(numbers, fc.constantFrom('R:a', 'R:b'));
  await fc.assert(
    fc.property(version, version, version, (a, b, c) => {
      assert.equal(Math.sign(compareVersions(a, b)), -Math.sign(compareVersions(b, a)) + 0);
      if (compareVersions(a, b) <= 0 && compareVersions(b, c) <= 0) assert.ok(compareVersions(a, c) <= 0);
    }),
  );
});

test('byte order mark and line ends change neither checksum nor statements', () => {
  const plain = parseMigrations('m', [source('V1__x.sql', "SELECT 'ä'\n;\n")]);
  const other = parseMigrations('m', [source('V1__x.sql', "\uFEFFSELECT 'ä'\r\n;\r\n")]);
  assert.deepEqual(other, plain);
  assert.notEqual(parseMigrations('m', [source('V1__x.sql', "SELECT 'a'\n;\n")]).id, plain.id);
});

test('all problems are reported at once, each with its file', () => {
  const latin1 = Buffer.from("SELECT 1;\nSELECT 'caf\u00e9';", 'latin1');
  assert.deepEqual(
    problems(
      source('V1__a.sql'),
      source('V01__b.sql'),
      source('v2_c.sql'),
      source('3.sql'),
      source('U1__undo.sql'),
      source('V4__empty.sql', '-- nothing\n'),
      source('V5__latin1.sql', latin1),
      source('V6__open.sql', "SELECT 1;\nSELECT 'x"),
      source('V7__commit.sql', 'INSERT INTO t VALUES (1);\nCOMMIT;'),
    ),
    [
      '3.sql: a migration is named V1__what_it_does.sql',
      'U1__undo.sql: undo migrations are not supported: move it out of the folder, and write a new migration that reverts the change',
      'V1__a.sql: has version 1, as V01__b.sql has: give it one of its own',
      `V5__latin1.sql:2: ${NOT_UTF8}`,
      'V6__open.sql:2: the quoted text that begins here has no end',
      'V7__commit.sql:2: each statement is committed together with its journal entry: remove the transaction control',
      'v2_c.sql: a migration is named V1__what_it_does.sql; did you mean V2__c.sql?',
    ],
  );
});

test('repeatable files come last, in the order of their names, and each of their statements may be repeated', () => {
  const set = parseMigrations('m', [
    source('R__b view.sql'),
    source('R__A.sql', 'SELECT 1;'),
    source('V10__x.sql'),
    source('V9__x.sql'),
  ]);
  assert.deepEqual(
    set.files.map(({ kind, version, name }) => [kind, version, name]),
    [
      ['versioned', '9', 'x'],
      ['versioned', '10', 'x'],
      ['repeatable', 'R:A', 'A'],
      ['repeatable', 'R:b view', 'b view'],
    ],
  );
  assert.deepEqual(
    set.files.map(({ statements }) => statements[0]?.repeatable),
    [false, false, true, true],
  );
});

test("golang-migrate's files are read as they are, and their down migrations are ignored", () => {
  const set = parseMigrations('m', [
    source('000010_b.up.sql'),
    source('000010_b.down.sql', 'not SQL; COMMIT'),
    source('000002_a_table.up.sql'),
    source('000002_a_table.down.sql', ''),
  ]);
  assert.equal(set.format, 'golang-migrate');
  assert.deepEqual(
    set.files.map(({ version, name, file }) => [version, name, file]),
    [
      ['2', 'a_table', '000002_a_table.up.sql'],
      ['10', 'b', '000010_b.up.sql'],
    ],
  );
  assert.deepEqual(set.notes, ['down migrations are not run; ignored *.down.sql files: 2']);
});

test("of dbmate's files only the up block is applied, with the lines of the file", () => {
  const text = (down: string): string =>
    `-- a table\n\n-- migrate:up transaction:false\n\nSELECT 1;\n\n-- migrate:down\n${down}\n`;
  const set = parseMigrations('m', [source('20240131120000_a.sql', text('DROP TABLE a;'))]);
  assert.equal(set.format, 'dbmate');
  const [file] = set.files;
  assert.deepEqual([file?.version, file?.name], ['20240131120000', 'a']);
  assert.deepEqual(
    file?.statements.map(({ sql, line }) => [sql, line]),
    [['SELECT 1', 5]],
  );
  assert.match(set.notes.join(), /transaction:false changes nothing/);
  const other = parseMigrations('m', [source('20240131120000_a.sql', text('COMMIT'))]);
  assert.equal(other.id, set.id);
});

test('every up section of a dbmate file is applied, and a different dbmate order is reported', () => {
  const up = (sql: string): string => `-- migrate:up\n${sql};\n-- migrate:down\nDROP TABLE a;\n`;
  const [file] = parseMigrations('m', [source('1_a.sql', up('SELECT 1') + up('SELECT 2'))]).files;
  assert.deepEqual(
    file?.statements.map(({ sql, line }) => [sql, line]),
    [
      ['SELECT 1', 2],
      ['SELECT 2', 6],
    ],
  );
  const other = /^9_a\.sql|^10_b\.sql: dbmate would run it before 9_a\.sql/;
  assert.match(problems(source('9_a.sql', up('SELECT 1')), source('10_b.sql', up('SELECT 1'))).join(), other);
  assert.deepEqual(problems(source('09_a.sql', up('SELECT 1')), source('10.sql', up('SELECT 1'))), []);
});

test('what another tool has run is not an error, but is reported if Holdfast would have to run it', () => {
  const set = parseMigrations('m', [
    source('V1__dump.sql', 'CREATE TABLE t (id INT);\nLOCK TABLES t WRITE;'),
    source('V2__nothing.sql', '-- done by hand'),
    source('V3__goose.sql', '-- +goose Up\nCREATE TABLE u (id INT);\n-- +goose Down\nDROP TABLE u;'),
    source('V4__site.sql', "INSERT INTO t VALUES ('${site}');"),
    source('flyway.conf', ''),
  ]);
  assert.deepEqual(
    blockersOf(set, set.files).map((text) => text.slice(0, 55)),
    [
      'V1__dump.sql:2: locked tables would block the journal: ',
      'V3__goose.sql:3: this starts a down migration for goose',
      'V4__site.sql:1: ${site} is a Flyway placeholder without',
    ].map((text) => text.slice(0, 55)),
  );
  assert.deepEqual(blockersOf(set, set.files.slice(1, 2)), []);
  assert.equal(set.files[1]?.statements.length, 1);
});

test('without a flyway.conf ${name} in quotes and comments is text, with the hashes that it has with one', () => {
  for (const sql of [
    "SELECT 'Hello ${name}'",
    'SELECT "it\\"s ${a}", 1 /* ${b} */',
    'CREATE TABLE `${t}` (id INT)',
  ]) {
    const files = [source('V1__a.sql', sql), source('R__b.sql', sql)];
    const set = parseMigrations('m', files);
    assert.deepEqual(blockersOf(set, set.files), []);
    assert.deepEqual(
      set.files.map(({ statements, unclear }) => [statements[0]?.sql, unclear]),
      [
        [sql, undefined],
        [sql, undefined],
      ],
    );
    assert.match(set.notes.join(), /V1__a\.sql and R__b\.sql: .* is text/);
    const hashes = ({ id, files }: typeof set): unknown => [
      id,
      files.map(({ checksum, statements }) => [checksum, statements[0]?.hash]),
    ];
    assert.deepEqual(hashes(set), hashes(parseMigrations('m', [...files, source('flyway.conf', '')])));
  }
});

test('${name} is a placeholder without a flyway.conf if it is not valid SQL, or Flyway has migrated the database', () => {
  const bare = parseMigrations('m', [source('V1__a.sql', 'CREATE TABLE app_${prefix} (id INT)')]);
  assert.match(blockersOf(bare, bare.files).join(), /^V1__a\.sql:1: \$\{prefix\} is a Flyway placeholder/);
  const quoted = parseMigrations('m', [
    source('V1__a.sql', "SELECT '${a}'"),
    source('V2__b.sql', "SELECT '${b}'"),
  ]);
  const set = withFlywayPlaceholders(quoted, new Set(['1']));
  assert.match(blockersOf(set, set.files).join(), /^V2__b\.sql:1: \$\{b\} is a Flyway placeholder/);
});

test("a placeholder gets its value, which changes only a repeatable file's identity", () => {
  const sql = "SELECT '${site}';";
  const read = (value: string) =>
    parseMigrations('m', [
      source('V1__a.sql', sql),
      source('R__b.sql', sql),
      source('flyway.conf', `flyway.placeholders.site=${value}`),
    ]);
  const one = read('x');
  const two = read('y');
  assert.deepEqual(
    one.files.map(({ statements }) => statements[0]?.sql),
    ["SELECT 'x'", "SELECT 'x'"],
  );
  assert.deepEqual(
    one.files.map(({ checksum }, index) => checksum === two.files[index]?.checksum),
    [true, false],
  );
  assert.equal(one.files[0]?.statements[0]?.hash, two.files[0]?.statements[0]?.hash);
  assert.notEqual(one.id, two.id);
});

test('repeatable files come in the order of their descriptions, as for Flyway', () => {
  const names = ['R__a1.sql', 'R__a_2.sql', 'R__a.sql', 'R__aB.sql', 'V9__z.sql'];
  const { files } = parseMigrations(
    'm',
    names.map((name) => source(name)),
  );
  assert.deepEqual(
    files.map(({ file }) => file),
    ['V9__z.sql', 'R__a.sql', 'R__a_2.sql', 'R__a1.sql', 'R__aB.sql'],
  );
});

test('a file that Flyway runs conditionally is reported, and other per-file settings are ignored', () => {
  const conditions = source('V1__a.sql.conf', 'executeInTransaction=false\nshouldExecute=${env}==test');
  assert.match(
    problems(source('V1__a.sql'), conditions).join(),
    /^V1__a\.sql\.conf:2: Flyway runs this migration conditionally/,
  );
  assert.deepEqual(problems(source('V1__a.sql'), source('V1__a.sql.conf', 'encoding=UTF-8')), []);
});

test('a folder uses only one naming convention', () => {
  assert.deepEqual(
    problems(
      source('V1__a.sql'),
      source('0002_b.up.sql'),
      source('3_c.sql', '-- migrate:up\nSELECT 1;\n-- migrate:down\n'),
    ),
    [
      '0002_b.up.sql (golang-migrate), 3_c.sql (dbmate), V1__a.sql (flyway): the files use more than one naming convention: use only one in a folder',
    ],
  );
  assert.deepEqual(
    problems(
      source('1_a.sql', '-- migrate:up\nSELECT 1;\n-- migrate:down\n'),
      source('2_b.sql', '-- migrate:down\n'),
    ),
    ['2_b.sql: a migration is named 20240131120000_what_it_does.sql and has a line "-- migrate:up"'],
  );
});

test('two files with the same version are reported, whatever the naming convention', () => {
  const same = /has version 7, as .* has: give it one of its own/;
  const up = '-- migrate:up\nSELECT 1;\n-- migrate:down\n';
  assert.match(problems(source('V7__ours.sql'), source('V7__theirs.sql')).join(), same);
  assert.match(problems(source('V7__ours.sql'), source('V07_0__theirs.sql')).join(), same);
  assert.match(problems(source('07_ours.up.sql'), source('7_theirs.up.sql')).join(), same);
  assert.match(problems(source('7_ours.sql', up), source('7_theirs.sql', up)).join(), same);
});

test('Flyway files that are not migrations are reported with advice', () => {
  assert.deepEqual(
    problems(source('B5__base.sql'), source('afterMigrate.sql'), source(`R__${'é'.repeat(201)}.sql`)),
    [
      'B5__base.sql: Flyway baseline files are not supported: name it V…, and say from which version an existing database starts',
      `R__${'é'.repeat(201)}.sql: the name is too long (200)`,
      'afterMigrate.sql: Flyway callbacks are not supported: move it out of the folder',
    ],
  );
});

test('UTF-16 is read with a byte order mark, and reported without one', () => {
  const text = "SELECT 'ä';\r\n";
  const marked = Buffer.from(`\uFEFF${text}`, 'utf16le');
  for (const content of [marked, Buffer.from(marked).swap16()])
    assert.deepEqual(
      parseMigrations('m', [source('V1__x.sql', content)]),
      parseMigrations('m', [source('V1__x.sql', text)]),
    );
  assert.deepEqual(problems(source('V1__x.sql', Buffer.from('SELECT 1;', 'utf16le'))), [
    `V1__x.sql:1: ${NOT_UTF8}`,
  ]);
});

test('a comment in a file with CR line endings does not hide its statements', () => {
  assert.match(
    problems(source('V1__x.sql', '-- a table\rCREATE TABLE t (id INT);\r')).join(),
    /has CR line endings/,
  );
  assert.deepEqual(problems(source('V1__x.sql', '-- a table\r\nCREATE TABLE t (id INT);\r\n')), []);
});

test('a migration that 0.4.0 read as Windows-1252 is refused, and keeps its checksums once it is converted', () => {
  const old = Buffer.from(
    "-- Gr\xf6\xdfe\r\nINSERT INTO t VALUES ('5 \x80, \x93caf\xe9\x94');\r\n",
    'latin1',
  );
  assert.throws(
    () => parseMigrations('m', [source('V1__x.sql', old)]),
    /V1__x.sql:1: is not UTF-8: convert it/,
  );
  const converted = execFileSync('iconv', ['-f', 'WINDOWS-1252', '-t', 'UTF-8'], { input: old });
  const [file] = parseMigrations('m', [source('V1__x.sql', converted)]).files;
  // 0.4.0 computed these from the old bytes.
  assert.deepEqual(
    [file?.checksum, file?.statements[0]?.hash, flywayChecksum(converted)],
    [
      '121c89bea07ff3f8479b5dead08c01f70c5b01018a9068db4daf4563d793e559',
      'dcce9944d74f3ce365708adae8d381d440e6c4073923a472930784ce7c718dc9',
      988998528,
    ],
  );
});

test("Flyway's settings in another encoding are reported, because a placeholder's value would change", () => {
  const settings = source('flyway.conf', Buffer.from('flyway.placeholders.town=Köln', 'latin1'));
  assert.deepEqual(problems(source('V1__x.sql'), settings), [`flyway.conf:1: ${NOT_UTF8}`]);
});

test("a file's directives set its phase, and a statement's directives what is allowed", () => {
  const { files } = parseMigrations('m', [
    source('V1__a.sql'),
    source(
      'V2__b.sql',
      '-- why\n-- holdfast: backfill members by id, 500 rows\nUPDATE members SET a = b WHERE id BETWEEN @chunk_first AND @chunk_last;',
    ),
    source(
      'V3__c.sql',
      '-- holdfast: contract\n-- holdfast: allow drops-column nobody has read it since 1.4\nALTER TABLE members DROP b;\n-- holdfast: repeatable\nANALYZE TABLE members;',
    ),
  ]);
  assert.deepEqual(
    files.map(({ phase, backfill }) => [phase, backfill]),
    [
      ['expand', undefined],
      ['backfill', { table: 'members', key: 'id', rows: 500 }],
      ['contract', undefined],
    ],
  );
  assert.deepEqual(
    files[2]?.statements.map(({ repeatable, allowances }) => [repeatable, allowances]),
    [
      [false, [{ rule: 'drops-column', reason: 'nobody has read it since 1.4' }]],
      [true, []],
    ],
  );
});

test('an unknown or misplaced directive is an error with its line', () => {
  assert.deepEqual(
    problems(
      source('V1__a.sql', '-- holdfast: contrct\nSELECT 1;'),
      source('V2__a.sql', 'SELECT 1;\n-- holdfast: contract\nSELECT 2;'),
      source('V3__a.sql', 'SELECT 1; -- holdfast: repeatable\nSELECT 2;'),
      source('V4__a.sql', 'SELECT\n-- holdfast: repeatable\n 2;\n-- holdfast: repeatable\n'),
      source('V5__a.sql', '-- holdfast: allow drops-column\n/* holdfast: repeatable */\nSELECT 1;'),
      source('V6__a.sql', '-- holdfast: contract\n-- holdfast: backfill t by id\nSELECT 1;'),
      source('V7__a.sql', '-- holdfast: backfill t\nSELECT 1;'),
      source('V8__a.sql', '-- holdfast: backfill t by id, 0 rows\nSELECT 1;'),
      source('V9__a.sql', "-- holdfast: backfill t by id\nUPDATE t SET a = '@chunk_first @chunk_last';"),
      source('R__a.sql', '-- holdfast: contract\nSELECT 1;'),
    ),
    [
      'R__a.sql: a repeatable migration belongs to no phase: remove the directive "contract"',
      'V1__a.sql:1: there is no directive "contrct": use one of contract, backfill TABLE by KEY, repeatable, allow RULE REASON',
      'V2__a.sql:2: "contract" is for the whole file: write it above the first statement',
      'V3__a.sql:1: a Holdfast directive must be on its own line, above its statement',
      'V4__a.sql:2: a Holdfast directive must be above a statement, not inside one',
      'V4__a.sql:4: "repeatable" must be above a statement, but none follows',
      'V5__a.sql:1: "allow drops-column" needs a reason after it',
      'V5__a.sql:2: a Holdfast directive is written -- holdfast: …',
      'V6__a.sql:2: a file has one phase: this is its second phase directive',
      'V7__a.sql:1: a backfill names its table and a unique key: -- holdfast: backfill members by id, 1000 rows',
      'V8__a.sql:1: a chunk has 1 to 100000 rows',
      'V9__a.sql:2: a backfill statement must change only the rows of one chunk: UPDATE, INSERT, REPLACE or DELETE … WHERE key BETWEEN @chunk_first AND @chunk_last',
    ],
  );
});

test('what looks like a directive inside a string is not one', () => {
  const [file] = parseMigrations('m', [source('V1__a.sql', "SELECT '\n-- holdfast: nothing\n';")]).files;
  assert.equal(file?.phase, 'expand');
});

test("directives may be in a dbmate file's up section", () => {
  const text = '-- migrate:up\n-- holdfast: contract\nDROP TABLE a;\n-- migrate:down\n-- holdfast: x\n';
  assert.equal(parseMigrations('m', [source('1_a.sql', text)]).files[0]?.phase, 'contract');
});

test('a folder without files is a set without files', () => {
  assert.deepEqual(parseMigrations('m', []).files, []);
});
