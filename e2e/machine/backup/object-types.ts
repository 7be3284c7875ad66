/** A schema with every kind of object that a single server accepts, and the queries whose answers a restore must keep. */
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';

const WIDE = Array.from({ length: 60 }, (_, index) => `c${index} VARCHAR(60)`).join(', ');
const MEMBERS = Array.from({ length: 64 }, (_, index) => `'m${index}'`).join();

/** Tables with the columns `id` and `n`, by name. `FOLDER` stands for a folder outside the data directory. */
const PLAIN: Readonly<Record<string, string>> = {
  aria: 'ENGINE = Aria',
  aria_plain: 'ENGINE = Aria TRANSACTIONAL = 0',
  myisam: 'ENGINE = MyISAM',
  paged: 'PAGE_COMPRESSED = 1',
  zipped: 'ROW_FORMAT = COMPRESSED',
  hashed: 'PARTITION BY HASH (id) PARTITIONS 3',
  aria_hashed: 'ENGINE = Aria PARTITION BY HASH (id) PARTITIONS 2',
  'else-where': "DATA DIRECTORY = 'FOLDER'",
  myisam_elsewhere: "ENGINE = MyISAM DATA DIRECTORY = 'FOLDER'",
  part_elsewhere:
    "PARTITION BY RANGE (id) (PARTITION p0 VALUES LESS THAN MAXVALUE DATA DIRECTORY = 'FOLDER')",
  "#sql a/b.c' 表``": '',
  Upper: '',
  upper: 'ENGINE = Aria',
};

/** Each name ends in `_` and the suffix, so that one set can be in a base backup and another in the log. */
export function createEveryKind(suffix: string, folder: string): string[] {
  const tables = Object.entries(PLAIN).map(
    ([name, options]) =>
      `CREATE TABLE \`${name}_${suffix}\` (id INT PRIMARY KEY, n INT) ${options.replace('FOLDER', folder)}`,
  );
  return [
    ...tables,
    ...[
      'CREATE TABLE csv_@ (id INT NOT NULL, n INT NOT NULL) ENGINE = CSV',
      'CREATE TABLE merged_@ (id INT PRIMARY KEY, n INT) ENGINE = MERGE UNION = (myisam_@) INSERT_METHOD = LAST',
      'CREATE SEQUENCE numbers_@ CACHE 2',
      'CREATE TABLE words_@ (id INT PRIMARY KEY, body TEXT, FULLTEXT (body))',
      'CREATE TABLE myisam_words_@ (id INT PRIMARY KEY, body TEXT, FULLTEXT (body)) ENGINE = MyISAM',
      'CREATE TABLE places_@ (id INT PRIMARY KEY, at POINT NOT NULL, SPATIAL (at))',
      'CREATE TABLE prices_@ (id INT PRIMARY KEY, price INT) WITH SYSTEM VERSIONING',
      `CREATE TABLE periods_@ (id INT PRIMARY KEY, price INT, since TIMESTAMP(6) AS ROW START, upto TIMESTAMP(6) AS ROW END,
        PERIOD FOR SYSTEM_TIME (since, upto)) WITH SYSTEM VERSIONING PARTITION BY SYSTEM_TIME`,
      `CREATE TABLE types_@ (id INT AUTO_INCREMENT PRIMARY KEY, f FLOAT, f2 FLOAT(12, 3), d DOUBLE, m DECIMAL(65, 30), u BIGINT UNSIGNED,
        z INT ZEROFILL, bits BIT(64), e ENUM('2', '1'), s SET(${MEMBERS}), y YEAR, day DATE, span TIME(6), dt DATETIME(6), ts TIMESTAMP(6) NULL,
        l CHAR(4) CHARSET latin1, w VARCHAR(9) CHARSET utf16, t TEXT, b BINARY(3), big LONGBLOB, long_text MEDIUMTEXT CHARSET latin1, j JSON,
        g GEOMETRY, ip INET6, ip4 INET4, uid UUID, c TEXT COMPRESSED, hidden INT INVISIBLE DEFAULT 1, twice INT AS (z * 2) VIRTUAL,
        thrice INT AS (z * 3) STORED)`,
      'SET SESSION innodb_strict_mode = OFF',
      `CREATE TABLE wide_@ (id INT PRIMARY KEY, ${WIDE})`,
      'CREATE VIEW view_@ AS SELECT SUM(n) AS total FROM hashed_@',
      'CREATE FUNCTION double_@ (n INT) RETURNS INT RETURN 2 * n',
      'CREATE PROCEDURE count_@ () BEGIN DO 1; SELECT COUNT(*) FROM hashed_@; END',
      'CREATE TRIGGER raise_@ BEFORE INSERT ON hashed_@ FOR EACH ROW SET NEW.n = NEW.n + 1',
      "SET time_zone = 'Europe/Berlin'",
      'CREATE EVENT tidy_@ ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY DO DELETE FROM hashed_@ WHERE id < 0',
    ].map((sql) => sql.replaceAll('@', suffix)),
  ];
}

/** Writes the row `id` into every table of a set, and changes the earlier ones. */
export function fillEveryKind(suffix: string, id: number): string[] {
  const plain = [...Object.keys(PLAIN), 'csv'].flatMap((name) => [
    `INSERT INTO \`${name}_@\` VALUES (${id}, ${id})`,
    `UPDATE \`${name}_@\` SET n = n + 10`,
  ]);
  return [
    ...plain,
    'DO NEXTVAL(numbers_@), NEXTVAL(numbers_@), NEXTVAL(numbers_@)',
    ...['words', 'myisam_words'].map(
      (name) => `INSERT INTO ${name}_@ VALUES (${id}, 'an ox about the house')`,
    ),
    `INSERT INTO places_@ VALUES (${id}, POINT(${id}, 0.1))`,
    ...['prices', 'periods'].flatMap((name) => [
      `INSERT INTO ${name}_@ (id, price) VALUES (${id}, 1)`,
      `UPDATE ${name}_@ SET price = price + 1`,
    ]),
    `INSERT INTO wide_@ (id) VALUES (${id})`,
    "SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', time_zone = '+00:00'",
    `INSERT INTO types_@ (id, f, f2, d, m, u, z, bits, e, s, y, day, span, dt, ts, l, w, t, b, big, long_text, j, g, ip, ip4, uid, c, hidden) VALUES
      (${2 * id - 2}, 1234567, 1234567.891, 0.1e0 + 0.2e0, 1 / 3, 18446744073709551615, 7, ~0, '1', 'm0,m63', 0, '2026-02-30', '-838:59:59',
       '0000-00-00', '2025-10-26 00:30:00.5', _latin1 x'e4ff', '😀 ', 'a\\\\''\\0', x'00ff', REPEAT(x'00ff27', ${id === 1 ? 3_500_000 : 1}),
       REPEAT(_latin1 x'e4', 20000), '{"a": 1.0}', ST_GeomFromText('LINESTRING(0 0, 0.1 1)', 4326), '1234:5678:9ab::1', '1.2.3.4', UUID(),
       REPEAT('c', 500), 42),
      (${2 * id - 1}, 3.4028234e38, NULL, 4.9e-324, NULL, NULL, NULL, 49, 'neither', '', 2155, NULL, NULL, NULL, 0, '', NULL, '', NULL, '', NULL,
       NULL, NULL, NULL, NULL, NULL, NULL, NULL)`,
  ].map((sql) => sql.replaceAll('@', suffix));
}

/** Returns what indexes, routines and other objects answer, which a dump of the rows does not show. */
export async function answersOf(url: string, suffixes: readonly string[]): Promise<unknown[]> {
  const queries = [
    ...['ox', 'about', 'house'].flatMap((word) =>
      ['words', 'myisam_words'].map(
        (name) =>
          `SELECT id FROM ${name}_@ WHERE MATCH (body) AGAINST ('${word}' IN BOOLEAN MODE) ORDER BY id`,
      ),
    ),
    "SELECT id FROM places_@ WHERE MBRContains(ST_GeomFromText('POLYGON((0 0, 0 1, 9 1, 9 0, 0 0))'), at) ORDER BY id",
    "SELECT total, double_@(2), CONVERT_TZ('2026-07-01', 'UTC', 'Europe/Berlin') FROM view_@",
    'SELECT next_not_cached_value FROM numbers_@',
    "SELECT STATUS, TIME_ZONE, STARTS FROM information_schema.EVENTS WHERE EVENT_NAME = 'tidy_@'",
    "SELECT ACTION_STATEMENT FROM information_schema.TRIGGERS WHERE TRIGGER_NAME = 'raise_@'",
    "SELECT ROW_FORMAT FROM information_schema.TABLES WHERE TABLE_NAME = 'prices_@'",
  ];
  const connection = await createConnection(connectionOptions(url));
  try {
    const answers: unknown[] = [];
    for (const sql of suffixes.flatMap((suffix) => queries.map((query) => query.replaceAll('@', suffix))))
      answers.push([
        sql,
        (await connection.query<RowDataPacket[]>({ sql, rowsAsArray: true, dateStrings: true }))[0],
      ]);
    return answers;
  } finally {
    connection.destroy();
  }
}
