/** Random sessions for the differential test. A command's response depends only on the commands before it. */
import type { Random } from '../../support/random.ts';
import { bytes, describe, int32, type RawClient } from './raw-client.ts';

export const SCHEMA = `DROP DATABASE app; CREATE DATABASE app; USE app;
  CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, v INT, s VARCHAR(8) DEFAULT 'b', KEY (s));
  INSERT INTO t (v) VALUES (1), (2), (3), (4), (5); CREATE SEQUENCE numbers NOCACHE;
  CREATE PROCEDURE two() BEGIN SELECT 1; SELECT COUNT(*) FROM t; END;
  CREATE PROCEDURE adds() INSERT INTO t (v) VALUES (7);
  CREATE PROCEDURE fails() BEGIN START TRANSACTION; INSERT INTO t (v) VALUES (8); SIGNAL SQLSTATE '45000'; END;`;

/** With these in the schema, a crash closes every connection that has been used. */
export const HIDING_ROUTINES = `CREATE FUNCTION locks() RETURNS INT RETURN GET_LOCK('hidden', 0);
  CREATE PROCEDURE assigns() SELECT 5 INTO @hidden;
  CREATE PROCEDURE scratch() BEGIN CREATE TEMPORARY TABLE IF NOT EXISTS scratch (a INT); SIGNAL SQLSTATE '45000'; END;
  CREATE PROCEDURE sets() SET SESSION div_precision_increment = 7;`;

export interface Script {
  readonly client: RawClient;
  /** The ids of the prepared statements, in the order of their preparation. */
  readonly statements: number[];
}

export interface Step {
  readonly name: string;
  run(script: Script): Promise<string>;
  /** After it, the proxy may close the connection instead of moving it. */
  readonly pins?: boolean;
}

const query = (sql: string, pins = false): Step => ({
  name: sql,
  pins,
  run: async ({ client }) => describe(await client.query(sql)),
});
const plain = (name: string, payload: Buffer): Step => ({
  name,
  run: async ({ client }) => describe(await client.run(payload)),
});

const PREPARED = [
  'SELECT id, v + ? FROM t ORDER BY id',
  'INSERT INTO t (v) VALUES (?)',
  `SELECT 'é', "v", ? FROM t LIMIT 1`,
  'SET SESSION group_concat_max_len = ?',
  'SELECT LENGTH(?), ROW_COUNT(), LAST_INSERT_ID()',
  'SELECT missing FROM t WHERE id = ?',
];

function prepare(sql: string): Step {
  return {
    name: `prepare ${sql}`,
    async run({ client, statements }) {
      const packets = await client.run(bytes([0x16], sql));
      const [first = Buffer.alloc(0)] = packets;
      // The id is the only thing that the proxy may choose.
      if (first[0] === 0) statements.push(first.readUInt32LE(1));
      if (first[0] === 0) first.fill(0, 1, 5);
      return describe(packets);
    },
  };
}

function onStatement(name: string, pick: number, payloads: (id: Buffer) => Buffer[]): Step {
  return {
    name: `${name} ${pick}`,
    async run({ client, statements }) {
      const id = statements.at(-1 - (pick % statements.length));
      if (id === undefined) return 'none';
      const responses: string[] = [];
      for (const payload of payloads(int32(id)))
        if (payload[0] === 0x18 || payload[0] === 0x19) client.send(payload);
        else responses.push(describe(await client.run(payload)));
      return responses.join(' || ');
    },
  };
}

const execute = (id: Buffer, value: number, { cursor = 0, types = true } = {}): Buffer =>
  bytes([0x17], id, [cursor], int32(1), [0], types ? [1, 3, 0] : [0], int32(value));

function statementStep(random: Random, n: number): Step {
  const pick = Math.floor(random.next() * 3);
  return random.pick([
    prepare(random.pick(PREPARED)),
    prepare(random.pick(PREPARED)),
    onStatement('execute', pick, (id) => [execute(id, n + 10)]),
    onStatement('execute', pick, (id) => [execute(id, n + 10)]),
    onStatement('execute without types', pick, (id) => [execute(id, n + 10, { types: false })]),
    onStatement('open a cursor', pick, (id) => [execute(id, n + 10, { cursor: 1 })]),
    onStatement('fetch', pick, (id) => [bytes([0x1c], id, int32(n < 5 ? 2 : 1_000))]),
    onStatement('long data', pick, (id) => [
      bytes([0x17], id, [0], int32(1), [0, 1, 0xfc, 0, 2], '34'),
      bytes([0x18], id, [0, 0], '12'),
      bytes([0x17], id, [0], int32(1), [0, 1, 0xfc, 0]),
      execute(id, 20),
    ]),
    onStatement('bulk', pick, (id) => [
      bytes([0xfa], id, [0x80, 0, 3, 0], [0], int32(n + 10), [0], int32(n + 11)),
      execute(id, 20),
    ]),
    onStatement('reset', pick, (id) => [bytes([0x1a], id)]),
    onStatement('close', pick, (id) => [bytes([0x19], id)]),
  ]);
}

const READS = [
  'SELECT ROW_COUNT()',
  'SELECT FOUND_ROWS()',
  'SELECT LAST_INSERT_ID()',
  'SELECT ROW_COUNT(), FOUND_ROWS(), @@last_insert_id',
  'SHOW WARNINGS',
  'SELECT @@sql_mode, @@time_zone, @@collation_connection, @@character_set_results, @@autocommit, @@in_transaction, DATABASE()',
  'SELECT @@group_concat_max_len, @@tx_isolation, @@max_statement_time, @@foreign_key_checks, 1 / 3',
  `SELECT @v, @hidden, IS_USED_LOCK('own') IS NULL, IS_USED_LOCK('hidden') IS NULL`,
  'SELECT * FROM app.t ORDER BY id',
  'SELECT COUNT(*) FROM app.scratch',
];

function ordinaryQueries(n: number): string[] {
  return [
    `INSERT INTO t (v) VALUES (${n})`,
    `INSERT INTO t (v, s) VALUES (${n}, 'a@b;c'), (2, 'it\\'s')`,
    `INSERT INTO t (id, v) VALUES (${n * 7}, 0)`,
    `INSERT IGNORE INTO t (v, s) VALUES (${n}, 'much too long')`,
    `INSERT INTO t (v) VALUES (${n}) RETURNING id`,
    `UPDATE t SET v = v + 1 WHERE id <= ${n}`,
    `DELETE FROM t WHERE id = ${n + 5}`,
    `SELECT SQL_CALC_FOUND_ROWS id FROM t ORDER BY id LIMIT ${n % 3}`,
    `SELECT 'x${n}' + 1`,
    'SELECT 1',
    'SELECT nothing FROM t',
    'SELEC',
    `DO LAST_INSERT_ID(${n})`,
    'CALL two()',
    'CALL adds()',
    'CALL fails()',
    `INSERT INTO t (v) VALUES (${n}); SELECT LAST_INSERT_ID(), ROW_COUNT(); SET time_zone = '+0${n}:00'`,
    `SET foreign_key_checks = ${n % 2}; SELECT nothing; SET time_zone = '-01:00'`,
    `SET time_zone = '+0${n}:30'`,
    `/*!40101 SET NAMES latin1 */`,
    'SET NAMES utf8mb4 COLLATE utf8mb4_bin',
    'SET character_set_results = NULL',
    `SET sql_mode = CONCAT(@@sql_mode, ',ANSI_QUOTES')`,
    `SET SESSION sql_mode = '${['', 'NO_BACKSLASH_ESCAPES', 'STRICT_ALL_TABLES'][n % 3]}'`,
    `SET autocommit = ${Math.sign(n % 3)}`,
    'SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED',
    'SET STATEMENT max_statement_time = 100 FOR SELECT @@max_statement_time',
    n < 2 ? 'USE information_schema' : 'USE app',
    'BEGIN',
    ...Array.from({ length: 3 }, () => 'COMMIT'),
    'ROLLBACK',
    'SAVEPOINT s',
    'ROLLBACK TO s',
    'LOCK TABLES t WRITE',
    'UNLOCK TABLES',
    'UNLOCK TABLES',
    'SELECT NEXTVAL(numbers)',
  ];
}

const PINNING = [
  'SET @v = 1',
  'SELECT @v := 2',
  `SELECT GET_LOCK('own', 0)`,
  `SELECT RELEASE_LOCK('own')`,
  'CREATE TEMPORARY TABLE IF NOT EXISTS scratch (a INT)',
  'SELECT locks()',
  'CALL assigns()',
  'CALL scratch()',
  'CALL sets()',
  'SET TRANSACTION READ ONLY',
  'SELECT LASTVAL(numbers)',
  'SELECT @@warning_count',
  `XA START 'x'`,
  `XA END 'x'; XA PREPARE 'x'; XA COMMIT 'x'`,
  `EXECUTE IMMEDIATE 'SELECT 3 INTO @v'`,
  `BEGIN NOT ATOMIC SET time_zone = '+11:00'; SELECT 1; END`,
  'SET insert_id = 1000',
  'SET group_concat_max_len = (SELECT COUNT(*) + 100 FROM t)',
];

const OTHERS: readonly Step[] = [
  plain('ping', bytes([0x0e])),
  plain('init db', bytes([0x02], 'app')),
  plain('field list', bytes([0x04], 't\0')),
  plain('no multi-statements', bytes([0x1b, 1, 0])),
  plain('multi-statements', bytes([0x1b, 0, 0])),
  plain('multi-statements', bytes([0x1b, 0, 0])),
  plain('reset the connection', bytes([0x1f])),
  plain('an unknown command', bytes([0x55])),
  // It leaves any value in FOUND_ROWS().
  {
    name: 'change user',
    run: async ({ client }) =>
      describe([...(await client.changeUser()), ...(await client.query('SELECT 1'))]),
  },
  {
    name: 'load data',
    run: async ({ client }) =>
      describe(await client.query(`LOAD DATA LOCAL INFILE 'f' INTO TABLE t (v)`, bytes('1\n2\n'))),
  },
];

/** @param mayPin whether the session may get state that cannot move */
export function randomStep(random: Random, mayPin: boolean): Step {
  const [kind, n] = [random.next(), Math.floor(random.next() * 10)];
  if (kind < 0.3) return query(random.pick(READS));
  if (kind < 0.5) return statementStep(random, n);
  if (kind < 0.57) return random.pick(OTHERS);
  return kind < 0.64 && mayPin ? query(random.pick(PINNING), true) : query(random.pick(ordinaryQueries(n)));
}
