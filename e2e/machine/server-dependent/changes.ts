/** The schema changes of the experiment. Each runs on a table of its own, for which `$t` stands. */

export interface Change {
  readonly sql: string;
  /** Statements that prepare the table. */
  readonly before?: readonly string[];
  /** What the session has set, which the statement's text does not show. */
  readonly session?: string;
  /** The table has no key, and its rows were inserted in another order than they were committed. */
  readonly isUnordered?: true;
}

export const TABLE = `CREATE TABLE $t (id INT PRIMARY KEY, n INT, ts TIMESTAMP NULL, dt DATETIME, s VARCHAR(40))`;
export const ROWS = [
  "INSERT INTO $t VALUES (1, 7, '2023-01-01 10:00:00', '2023-01-01 10:00:00', 'a')",
  'INSERT INTO $t VALUES (2, 7, NULL, NULL, NULL)',
] as const;

const alter = (clauses: string, more: Partial<Change> = {}): Change => ({
  sql: `ALTER TABLE $t ${clauses}`,
  ...more,
});
const added = (value: string, more: Partial<Change> = {}): Change =>
  alter(`ADD c BLOB DEFAULT (${value})`, more);
const isUnordered = true;
const inZone = { session: "time_zone = '+05:00'" };
const versioned = ['ALTER TABLE $t ADD SYSTEM VERSIONING'];

const functions = `UUID(); UUID_SHORT(); SYS_GUID(); UUID_v4(); UUID_v7(); RAND(); RAND(1); RANDOM_BYTES(8); SYSDATE();
  ENCRYPT('a'); USER(); CURRENT_USER(); CURRENT_ROLE(); DATABASE(); CONNECTION_ID(); VERSION(); LAST_INSERT_ID();
  @@server_id; @@port; @@hostname; UNIX_TIMESTAMP(); UNIX_TIMESTAMP(dt); FROM_UNIXTIME(n); UTC_TIMESTAMP(); UTC_TIMESTAMP(6); CURDATE(); CURTIME(3);
  NOW() + INTERVAL 1 DAY; CONVERT_TZ('2023-01-01', '+00:00', 'Europe/Paris'); id * 2; JSON_ARRAY(); MD5('a')`;

const times = ['TIMESTAMP', 'DATETIME'].flatMap((type) =>
  ['', '(6)'].flatMap((digits) =>
    [{}, inZone].map((more) =>
      alter(`ADD c ${type}${digits} NOT NULL DEFAULT CURRENT_TIMESTAMP${digits}`, more),
    ),
  ),
);

export const CHANGES: readonly Change[] = [
  ...functions.split(/;\s+/).map((value) => added(value)),
  ...times,
  added('@chosen', { session: '@chosen = 5' }),
  alter('ADD c INT DEFAULT NEXT VALUE FOR $t_s', {
    before: ['CREATE SEQUENCE $t_s NOCACHE', 'DO NEXTVAL($t_s)'],
  }),
  alter("ADD c VARCHAR(9) NOT NULL DEFAULT 'new'"),
  alter("ADD c VARCHAR(9) NOT NULL DEFAULT 'new', ALGORITHM = COPY"),
  alter('ADD c CHAR(36) DEFAULT UUID(), ALGORITHM = COPY'),
  alter('ADD c CHAR(36) DEFAULT UUID(), ALGORITHM = INSTANT'),
  alter('ADD c DATETIME DEFAULT SYSDATE(), ALGORITHM = INSTANT'),
  alter('ADD c TIMESTAMP DEFAULT NOW(), ALGORITHM = COPY'),
  alter('ADD c CHAR(36), ALTER c SET DEFAULT UUID()'),
  alter('ADD c CHAR(36), MODIFY c CHAR(36) DEFAULT UUID()'),
  alter('ALTER s SET DEFAULT UUID()'),
  alter('MODIFY s VARCHAR(40) NOT NULL DEFAULT UUID()', { session: "sql_mode = ''" }),
  alter('MODIFY s VARCHAR(40) NOT NULL DEFAULT UUID(), ALGORITHM = COPY', { session: "sql_mode = ''" }),
  alter('MODIFY ts TIMESTAMP NOT NULL', { session: "sql_mode = ''" }),
  alter('MODIFY ts TIMESTAMP NOT NULL DEFAULT NOW(), ALGORITHM = COPY'),
  alter('MODIFY ts TIMESTAMP(6) NOT NULL, ALGORITHM = COPY'),
  alter('FORCE, ALGORITHM = COPY', { before: ['ALTER TABLE $t ALTER s SET DEFAULT UUID()'] }),
  alter('ADD c DOUBLE AS (RAND()) VIRTUAL'),
  alter('ADD c DOUBLE AS (RAND()) STORED'),
  alter('ADD c INT AS (id * 2) STORED'),
  alter('ADD c DATE AS (DATE(ts)) STORED'),
  alter('ADD c DATE AS (DATE(ts)) STORED', inZone),
  alter('ADD c DOUBLE DEFAULT (v)', { before: ['ALTER TABLE $t ADD v DOUBLE AS (RAND()) VIRTUAL'] }),
  alter('ADD c DOUBLE AS (v) STORED', { before: ['ALTER TABLE $t ADD v DOUBLE AS (RAND()) VIRTUAL'] }),
  alter('ADD c INT AUTO_INCREMENT UNIQUE'),
  alter('ADD c INT AUTO_INCREMENT UNIQUE', { session: 'auto_increment_increment = 5' }),
  alter('ADD c INT AUTO_INCREMENT PRIMARY KEY', { isUnordered }),
  alter('MODIFY id BIGINT AUTO_INCREMENT'),
  alter('MODIFY n INT AUTO_INCREMENT PRIMARY KEY', { isUnordered, before: ['UPDATE $t SET n = NULL'] }),
  alter('AUTO_INCREMENT = 100'),
  { sql: 'ALTER IGNORE TABLE $t ADD UNIQUE (n)' },
  { sql: 'ALTER IGNORE TABLE $t ADD UNIQUE (n)', isUnordered },
  alter('ORDER BY n', { isUnordered }),
  alter('ADD PRIMARY KEY (id)', { isUnordered }),
  alter('ADD INDEX (s), DROP n'),
  alter('CONVERT TO CHARACTER SET latin1'),
  alter('PARTITION BY HASH (id) PARTITIONS 2'),
  alter('MODIFY ts DATETIME'),
  alter('MODIFY ts DATETIME', inZone),
  { sql: "SET STATEMENT old_mode = '' FOR ALTER TABLE $t CONVERT TO CHARACTER SET utf8" },
  alter('ADD c DATETIME(6) DEFAULT NOW()'),
  alter('ADD c DATETIME DEFAULT NOW(), MODIFY dt DATETIME(6) NOT NULL DEFAULT NOW(6)', {
    session: "sql_mode = ''",
  }),
  alter('MODIFY dt DATETIME(6) NOT NULL DEFAULT NOW(6)', { session: "sql_mode = ''" }),
  alter('MODIFY dt TIMESTAMP(6) NULL'),
  alter('MODIFY dt TIMESTAMP NULL'),
  alter('MODIFY dt TIMESTAMP NULL', inZone),
  alter("ADD c TIMESTAMP DEFAULT '2023-01-01 10:00:00'", inZone),
  alter('ADD SYSTEM VERSIONING'),
  alter('ADD SYSTEM VERSIONING, ALGORITHM = COPY'),
  alter('DROP SYSTEM VERSIONING', { before: versioned }),
  added('1 / 3', { session: 'div_precision_increment = 12' }),
  added("WEEK('2023-01-01')", { session: 'default_week_format = 1' }),
  alter('ADD c TIMESTAMP', { session: 'explicit_defaults_for_timestamp = OFF' }),
  alter('CONVERT TO CHARACTER SET utf8', { session: "old_mode = ''" }),
  alter('MODIFY s CHAR(0)', { session: "sql_mode = ''" }),
  { sql: 'CREATE TABLE $t_2 (id INT PRIMARY KEY)', session: 'default_storage_engine = Aria' },
  { sql: 'CREATE TABLE $t_2 (id UUID PRIMARY KEY DEFAULT UUID())' },
  { sql: 'CREATE TABLE $t_2 (PRIMARY KEY (id)) SELECT id, UUID() AS c, SYSDATE(6) AS d FROM $t' },
  { sql: 'CREATE TABLE $t_2 (id INT PRIMARY KEY, c UUID DEFAULT UUID()) SELECT id FROM $t' },
  { sql: 'ALTER SEQUENCE $t_s INCREMENT 2', before: ['CREATE SEQUENCE $t_s NOCACHE', 'DO NEXTVAL($t_s)'] },
  { sql: 'UPDATE $t SET s = UUID(), n = RAND() * 1000, dt = SYSDATE()' },
  { sql: 'OPTIMIZE TABLE $t', isUnordered },
  { sql: "CREATE TABLE $t_2 (c TIMESTAMP DEFAULT '2023-01-01 10:00:00' PRIMARY KEY)", ...inZone },
  // Galera does send this one's zone, and the other members then keep it for later changes, so it comes last.
  { sql: "SET STATEMENT time_zone = '+05:00' FOR ALTER TABLE $t MODIFY ts DATETIME" },
];
