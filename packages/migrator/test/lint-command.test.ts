/** Tests `migrate lint` end to end: with a live database, with files alone, and with `allow` directives. */

import assert from 'node:assert/strict';
import { mkdtemp, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { lintMigrations, type LintReport } from '../src/lint/lint-migrations.ts';
import { parseRecording } from '../src/lint/recording.ts';
import { startVerb, until } from '@holdfast/testing/command';
import { lintFolder } from './lint-folder.ts';
import { isMariadb11, setOf, sharedServer, withDatabase } from './support.ts';

const copies = (await isMariadb11()) ? 'rebuilds-table' : 'copies-table';
const copiesLarge = `${copies === 'copies-table' ? 'error' : 'warning'} ${copies}`;

const server = await sharedServer();
const temporary = await lintFolder();
const signal = new AbortController().signal;
const searchPath = process.env['PATH'] ?? '';

const members =
  "CREATE TABLE members (id BIGINT PRIMARY KEY AUTO_INCREMENT, name VARCHAR(100) NOT NULL, phone VARCHAR(30) NOT NULL DEFAULT '');";
const recording = parseRecording(
  'recording.jsonl',
  `{"name": "by name", "statement": "SELECT id, phone FROM members WHERE name = ?", "parameters": [{"type": "varchar", "value": "zoe"}]}
{"name": "register", "statement": "INSERT INTO members (name) VALUES (?)", "parameters": [{"type": "varchar", "value": "Yu"}]}
{"rows": "members", "columns": ["name", "phone"], "values": [["Zoe", "1"], ["Max", "2"]]}`,
);

type Files = Readonly<Record<string, string>>;

function lintFiles(files: Files, from = '1'): Promise<LintReport> {
  return lintMigrations({ set: setOf(files), shadow: { temporary, searchPath }, recording, from, signal });
}

const short = ({ findings }: LintReport): string[] =>
  findings.map(({ file, line, severity, rule, uses }) =>
    [`${file}:${line}`, severity, rule, ...uses.map(({ statement }) => statement)].join(' '),
  );

test('with files alone it finds what the statements after a version break, and who uses it', async () => {
  const report = await lintFiles({
    'V1__members.sql': members,
    'V2__shorten.sql': `ALTER TABLE members ADD COLUMN city VARCHAR(50) NULL;

ALTER TABLE members MODIFY name VARCHAR(90) NOT NULL;
ALTER TABLE members DROP COLUMN phone;`,
  });
  assert.deepEqual(short(report), [
    `V2__shorten.sql:3 warning ${copies}`,
    'V2__shorten.sql:3 error refuses-values register',
    'V2__shorten.sql:4 error breaks-statement by name',
  ]);
  assert.equal(report.statements, 3);
  assert.deepEqual(report.unchecked, []);
});

test('an allowed finding is a warning with its reason, and hides no later finding', async () => {
  const report = await lintFiles({
    'V1__members.sql': members,
    'V2__drop.sql': `-- holdfast: allow breaks-statement the search is switched off today
ALTER TABLE members DROP COLUMN phone;
ALTER TABLE members RENAME COLUMN id TO number;`,
  });
  assert.deepEqual(short(report), [
    'V2__drop.sql:2 warning breaks-statement by name',
    'V2__drop.sql:3 error breaks-statement by name',
  ]);
  assert.equal(report.findings[0]?.allowed, 'the search is switched off today');
});

test('a contract migration breaks no version that is still running', async () => {
  const report = await lintFiles({
    'V1__members.sql': members,
    'V2__drop.sql': '-- holdfast: contract\nALTER TABLE members DROP COLUMN phone;',
  });
  assert.deepEqual(short(report), ['V2__drop.sql:2 warning breaks-statement by name']);
});

test('a backfill is run over all rows, and found when it changes what the running version reads', async () => {
  const report = await lintFiles({
    'V1__members.sql': members,
    'V2__fill.sql': `-- holdfast: backfill members by id
UPDATE members SET phone = CONCAT('+', phone) WHERE id BETWEEN @chunk_first AND @chunk_last;`,
  });
  assert.deepEqual(short(report), ['V2__fill.sql:2 error changes-result by name']);
});

test('an allow directive with an unknown rule is an error that lists the rules', async () => {
  await assert.rejects(
    lintFiles({ 'V1__members.sql': `-- holdfast: allow copys-table it is small\n${members}` }),
    /V1__members\.sql:2: there is no rule copys-table[^]*copies-table/,
  );
});

test('a statement that fails ends the lint, and what comes after it is said to be unchecked', async () => {
  const report = await lintFiles({
    'V1__members.sql': members,
    'V2__wrong.sql': 'ALTER TABLE member ADD COLUMN city INT;\nALTER TABLE members DROP COLUMN phone;',
  });
  assert.deepEqual(short(report), ['V2__wrong.sql:1 error fails']);
  assert.deepEqual(report.unchecked, ['what comes after the statement that fails']);
});

test('an INSERT whose synthetic row collides is retried with another, and an untried statement is not a success', async () => {
  const folder = await mkdtemp(join(temporary, 'set-'));
  const files = {
    'V1__members.sql': `CREATE TABLE members (id INT PRIMARY KEY, mail VARCHAR(50) UNIQUE, name VARCHAR(50) UNIQUE);
CREATE TABLE profiles (member_id INT PRIMARY KEY, text TEXT, FOREIGN KEY (member_id) REFERENCES members (id));`,
    'V2__more.sql':
      'ALTER TABLE members ADD city VARCHAR(50) NOT NULL; ALTER TABLE profiles ADD age INT NOT NULL;',
    'recording.jsonl': `{"name": "register", "statement": "INSERT INTO members (id, mail, name) VALUES (?, ?, ?)", "parameters": [{"type": "int", "value": 1}, {"type": "varchar", "value": "xxxxxxxx"}, {"type": "varchar", "value": "xxxxxxxx"}]}
{"name": "describe", "statement": "INSERT INTO profiles (member_id, text) VALUES (1, 'x')"}
{"name": "elsewhere", "statement": "SELECT id FROM others.members"}`,
  };
  for (const [file, text] of Object.entries(files)) await writeFile(join(folder, file), text);
  const lint = async (): Promise<{ code: number | null; report: LintReport }> => {
    await using verb = startVerb(['migrate', 'lint', folder, '--from', '1', '--json'], { TMPDIR: temporary });
    const { code, stdout } = await verb.ended;
    return { code, report: JSON.parse(stdout) as LintReport };
  };
  const breaking = await lint();
  assert.equal(breaking.code, 1);
  assert.deepEqual(short(breaking.report), [
    'V2__more.sql:1 error breaks-statement register',
    'V2__more.sql:1 error breaks-statement describe',
  ]);
  await writeFile(join(folder, 'V2__more.sql'), 'ALTER TABLE members ADD city VARCHAR(50) NULL;');
  const { code, report } = await lint();
  assert.equal(code, 3);
  assert.deepEqual(report.findings, []);
  assert.equal(report.tried, 2);
  assert.deepEqual(
    report.untried.map(({ statement }) => statement),
    ['elsewhere'],
  );
});

/** Kills the shadow below a folder once it sleeps. @returns whether it did */
async function killSleeping(folder: string): Promise<boolean> {
  const [shadow = ''] = await readdir(folder);
  try {
    const connection = await createConnection({ socketPath: join(folder, shadow, 's'), user: 'lint' });
    const [rows] = await connection.query<RowDataPacket[]>(
      "SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'DO SLEEP%'",
    );
    connection.destroy();
    if (rows.length === 0) return false;
    process.kill(Number(await readFile(join(folder, shadow, 'pid'), 'utf8')), 'SIGKILL');
    return true;
  } catch {
    // The shadow is not listening yet.
    return false;
  }
}

test('a shadow that dies midway is reported, with what to do', async () => {
  const own = await mkdtemp(join(temporary, 'killed-'));
  const set = setOf({ 'V1__members.sql': members, 'V2__long.sql': 'DO SLEEP(600);' });
  const linting = lintMigrations({ set, shadow: { temporary: own, searchPath }, from: '1', signal });
  const killed = until('the shadow runs the last statement, and is killed', () => killSleeping(own));
  await assert.rejects(linting, /the shadow server.* was killed.*memory.*try again/);
  await killed;
});

test('a recording without a live database or --from is an error', async () => {
  const set = setOf({ 'V1__members.sql': members });
  await assert.rejects(
    lintMigrations({ set, shadow: { temporary, searchPath }, recording, signal }),
    /DATABASE_URL, or the last applied version with --from/,
  );
});

test('a live database says what is pending and how large its tables are, and is only read', () =>
  withDatabase(server, async ({ url, run, admin, rows }) => {
    await run(setOf({ 'V1__members.sql': members }));
    await admin.query(
      "INSERT INTO members (name, phone) SELECT REPEAT('x', 100), REPEAT('1', 30) FROM seq_1_to_200000",
    );
    await admin.query('ANALYZE TABLE members');
    const set = setOf({
      'V1__members.sql': members,
      'V2__phone.sql': 'ALTER TABLE members MODIFY phone BIGINT NULL;',
    });
    const before = await rows('SHOW CREATE TABLE members');
    const report = await lintMigrations({ set, url, recording, shadow: { temporary, searchPath }, signal });
    assert.deepEqual(short(report), [
      `V2__phone.sql:1 ${copiesLarge}`,
      'V2__phone.sql:1 error changes-result by name',
      'V2__phone.sql:1 error changes-effect register',
    ]);
    assert.match(
      report.findings[0]?.message ?? '',
      /members has about \d{6} rows; roughly \d+ s, \d\d MB of disk/,
    );
    assert.deepEqual(await rows('SHOW CREATE TABLE members'), before);
  }));

test('a large table is recognized after a rename, and when its definition is unchanged', () =>
  withDatabase(server, async ({ url, run, admin }) => {
    await run(setOf({ 'V1__members.sql': members }));
    await admin.query("INSERT INTO members (name) SELECT REPEAT('x', 100) FROM seq_1_to_200000");
    await admin.query('ANALYZE TABLE members');
    const set = setOf({
      'V1__members.sql': members,
      'V2__ways.sql': `RENAME TABLE members TO people;
ALTER TABLE people MODIFY phone BIGINT NULL;
ALTER TABLE people ENGINE=InnoDB, ALGORITHM=COPY;
SET STATEMENT max_statement_time = 0 FOR ALTER TABLE people MODIFY phone TEXT;
ALTER TABLE people FORCE;
OPTIMIZE TABLE people;
ALTER TABLE people RENAME TO folk, MODIFY phone INT;`,
    });
    const report = await lintMigrations({ set, url, shadow: { temporary, searchPath }, signal });
    assert.deepEqual(short(report), [
      'V2__ways.sql:1 warning removes-name',
      `V2__ways.sql:2 ${copiesLarge}`,
      `V2__ways.sql:3 ${copiesLarge}`,
      `V2__ways.sql:4 ${copiesLarge}`,
      'V2__ways.sql:5 warning rebuilds-table',
      'V2__ways.sql:6 warning rebuilds-table',
      `V2__ways.sql:7 ${copiesLarge}`,
    ]);
  }));

test('a change of many rows of a large table is found, also where the live server does not know its columns yet', () =>
  withDatabase(server, async ({ url, run, admin }) => {
    await run(setOf({ 'V1__members.sql': members }));
    await admin.query(
      "INSERT INTO members (name, phone) SELECT REPEAT('x', 100), REPEAT('1', 30) FROM seq_1_to_330000",
    );
    await admin.query('ANALYZE TABLE members');
    const set = setOf({
      'V1__members.sql': members,
      'V2__data.sql': `UPDATE members SET phone = 1;
DELETE FROM members WHERE id > 1000;
CREATE TABLE copy AS SELECT * FROM members;
UPDATE members SET phone = 1 WHERE id = 5;
INSERT INTO members (name) VALUES ('Zoe');
DELETE FROM members WHERE name = 'x' LIMIT 100;
ALTER TABLE members ADD COLUMN score INT;
UPDATE members SET score = id;
UPDATE members m SET m.score = 1 WHERE m.id = 7;
INSERT INTO copy (id, name) SELECT id, name FROM members;
RENAME TABLE members TO people;
-- holdfast: allow locks-rows nobody is awake
DELETE FROM people;`,
      'V3__chunks.sql': `-- holdfast: backfill people by id
UPDATE people SET score = 2 WHERE id BETWEEN @chunk_first AND @chunk_last;`,
    });
    const report = await lintMigrations({ set, url, shadow: { temporary, searchPath }, signal });
    assert.deepEqual(short(report), [
      'V2__data.sql:1 error locks-rows',
      'V2__data.sql:2 error locks-rows',
      'V2__data.sql:3 error locks-rows',
      'V2__data.sql:8 error locks-rows',
      'V2__data.sql:10 error locks-rows',
      'V2__data.sql:11 warning removes-name',
      'V2__data.sql:13 warning locks-rows',
    ]);
  }));

test('a view and a trigger with missing dependencies are found, and recreated ones are not', async () => {
  const report = await lintFiles({
    'V1__members.sql': `${members}
CREATE TABLE log (entry VARCHAR(100));
CREATE VIEW names AS SELECT name FROM members;
CREATE VIEW entries AS SELECT entry FROM log;
CREATE TRIGGER remember AFTER DELETE ON members FOR EACH ROW INSERT INTO log (entry) VALUES (OLD.name);`,
    'V2__rename.sql': `ALTER TABLE log CHANGE entry line VARCHAR(100);
CREATE OR REPLACE VIEW entries AS SELECT line AS entry FROM log;`,
    'V3__contract.sql': `-- holdfast: contract
ALTER TABLE members CHANGE name title VARCHAR(100) NOT NULL;`,
  });
  const found = report.findings.filter(({ rule }) => rule === 'breaks-object');
  assert.deepEqual(
    found.map(
      ({ file, line, severity, message }) =>
        `${file}:${line} ${severity} ${message.replace(/(?<= works).*/, '')}`,
    ),
    [
      'V2__rename.sql:1 error the DELETE trigger of members no longer works',
      'V3__contract.sql:2 error the view names no longer works',
      'V3__contract.sql:2 error the DELETE trigger of members no longer works',
    ],
  );
});

test('a live schema that the files do not produce is copied, and that is reported', () =>
  withDatabase(server, async ({ url, run, admin }) => {
    await run(setOf({ 'V1__members.sql': members }));
    await admin.query('ALTER TABLE members ADD COLUMN by_hand INT');
    const set = setOf({
      'V1__members.sql': members,
      'V2__drop.sql': 'ALTER TABLE members DROP COLUMN by_hand, DROP COLUMN phone;',
    });
    const report = await lintMigrations({ set, url, recording, shadow: { temporary, searchPath }, signal });
    assert.deepEqual(short(report), ['V2__drop.sql:1 error breaks-statement by name']);
    assert.match(report.unchecked.join(), /do not produce the live schema: it was copied without rows/);
  }));
