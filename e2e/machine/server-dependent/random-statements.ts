/** Makes up schema changes and writes, with every column type and with values that depend on the server. */
import type { Random } from '@holdfast/testing/random';

/** Each type with an expression that gives it a new value at each call. */
const TYPES: Readonly<Record<string, string>> = {
  TINYINT: 'RAND() * 100',
  SMALLINT: 'RAND() * 30000',
  MEDIUMINT: 'RAND() * -8000000',
  INT: '@@port',
  'BIGINT UNSIGNED': 'UUID_SHORT()',
  'DECIMAL(30, 12)': 'RAND() * 1e15',
  FLOAT: '1234567 + RAND() * 9',
  DOUBLE: 'RAND() * 1e-300',
  'BIT(9)': 'FLOOR(RAND() * 500)',
  'CHAR(36)': 'UUID()',
  'VARCHAR(200) CHARACTER SET latin1': "CONCAT('ä ', USER(), ' ')",
  'BINARY(16)': 'RANDOM_BYTES(16)',
  'VARBINARY(40)': 'SYS_GUID()',
  TINYTEXT: "CONCAT('😀', MD5(RAND()))",
  TEXT: 'CONCAT(VERSION(), RAND())',
  MEDIUMTEXT: 'REPEAT(UUID(), 300)',
  BLOB: 'RANDOM_BYTES(700)',
  LONGBLOB: 'REPEAT(RANDOM_BYTES(1000), 70)',
  "ENUM('a', 'b', 'c')": "ELT(1 + FLOOR(RAND() * 3), 'a', 'b', 'c')",
  "SET('a', 'b', 'c')": "MAKE_SET(RAND() * 7, 'a', 'b', 'c')",
  JSON: "JSON_OBJECT('n', RAND())",
  DATE: "DATE('2020-01-01' + INTERVAL RAND() * 999 DAY)",
  'TIME(3)': 'CURTIME(3)',
  DATETIME: 'NOW()',
  'DATETIME(6)': 'SYSDATE(6)',
  'TIMESTAMP(6) NULL': 'NOW(6)',
  YEAR: '1950 + FLOOR(RAND() * 100)',
  UUID: 'UUID()',
  INET4: 'INET_NTOA(FLOOR(RAND() * 4e9))',
  INET6: 'RANDOM_BYTES(16)',
  POINT: 'POINT(RAND(), RAND())',
};

const SETTINGS = [
  "time_zone = '+05:30'",
  "sql_mode = 'ANSI_QUOTES'",
  'div_precision_increment = 11',
  'auto_increment_increment = 7',
  "old_mode = ''",
  'explicit_defaults_for_timestamp = OFF',
  'default_week_format = 3',
];

/** Each is a column that reads a setting, or the order of the rows. */
const SPECIAL_COLUMNS = [
  'DOUBLE DEFAULT (1 / 3)',
  "INT DEFAULT (WEEK('2023-01-01'))",
  'VARCHAR(9) CHARACTER SET utf8',
  'TIMESTAMP',
  "TIMESTAMP NULL DEFAULT '2023-01-01 10:00:00'",
  'DOUBLE AS (RAND()) VIRTUAL',
  'INT AS (id * 2) STORED',
  'INT AUTO_INCREMENT UNIQUE',
  'INT INVISIBLE DEFAULT (RAND() * 99)',
];

export interface Step {
  /** What the session sets first. */
  readonly setting: string;
  readonly sql: string;
}

/** The server may refuse a step, such as one that names a column which it refused before. */
export class RandomStatements {
  readonly #random: Random;
  /** For each table, its columns with their types. */
  readonly #tables = new Map<string, Map<string, string>>();
  #names = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Creates a table with every type, so that even a short run has them all. */
  first(): Step[] {
    return [this.#create(Object.keys(TYPES)), this.#insert('t1')].map((sql) => ({ setting: '@a = 1', sql }));
  }

  change(): Step {
    const random = this.#random;
    const table = random.pick([...this.#tables.keys()]);
    const column = random.pick([...this.#columns(table).keys()]);
    const alter = (clause: () => string) => (): string => `ALTER TABLE ${table} ${clause()}`;
    const addRandom = alter(() => this.#add(table));
    return this.#step([
      () => this.#create(Array.from({ length: 4 }, () => random.pick(Object.keys(TYPES)))),
      () =>
        `CREATE TABLE ${this.#name('copy')} (PRIMARY KEY (id)) SELECT id, UUID() AS u, ${column} FROM ${table}`,
      addRandom,
      addRandom,
      addRandom,
      alter(() => `ADD ${this.#name('c')} ${random.pick(SPECIAL_COLUMNS)}`),
      alter(() => `ADD ${this.#name('c')} ${random.pick(SPECIAL_COLUMNS)}`),
      alter(() => `MODIFY ${column} ${random.pick(['LONGBLOB', 'DATETIME(6)', 'TIMESTAMP(6) NOT NULL'])}`),
      alter(() => `ADD INDEX (${column})`),
      alter(() => random.pick(['FORCE', 'ADD SYSTEM VERSIONING', 'CONVERT TO CHARACTER SET utf8mb4'])),
      () => `ALTER IGNORE TABLE ${table} ADD UNIQUE (${column})`,
      () => `EXECUTE IMMEDIATE 'ALTER TABLE ${table} ADD ${this.#name('c')} UUID DEFAULT UUID()'`,
    ]);
  }

  write(): Step {
    const table = this.#random.pick([...this.#tables.keys()]);
    const [column, type] = this.#random.pick([...this.#columns(table)]);
    return this.#step([
      () => this.#insert(table),
      () => `UPDATE ${table} SET ${column} = ${TYPES[type]} WHERE RAND() < 0.5`,
      () => `UPDATE ${table} SET ${column} = NULL ORDER BY RAND() LIMIT 1`,
      () => `DELETE FROM ${table} ORDER BY RAND() LIMIT 1`,
    ]);
  }

  #step(choices: readonly (() => string)[]): Step {
    return { setting: this.#random.pick(SETTINGS), sql: this.#random.pick(choices)() };
  }

  #name(prefix: string): string {
    return `${prefix}${(this.#names += 1)}`;
  }

  #columns(table: string): Map<string, string> {
    return this.#tables.get(table) ?? new Map<string, string>();
  }

  #create(types: readonly string[]): string {
    const table = this.#name('t');
    const columns = new Map(types.map((type) => [this.#name('c'), type]));
    this.#tables.set(table, columns);
    return `CREATE TABLE ${table} (id INT PRIMARY KEY, ${[...columns].map((column) => column.join(' ')).join(', ')})`;
  }

  #add(table: string): string {
    const column = this.#name('c');
    const type = this.#random.pick(Object.keys(TYPES));
    this.#columns(table).set(column, type);
    return `ADD ${column} ${type} DEFAULT (${TYPES[type]})`;
  }

  #insert(table: string): string {
    const columns = this.#columns(table);
    const first = 10 * (this.#names += 1);
    const values = [...columns.values()].map((type) => TYPES[type]);
    return `INSERT INTO ${table} (id, ${[...columns.keys()].join(', ')}) SELECT seq, ${values.join(', ')} FROM seq_${first}_to_${first + 4}`;
  }
}
