/** Runs the steps of habits.ts on a connection, and describes each response. */
import type { Step } from './habits.ts';
import { bytes, describe, int32, type RawClient } from './raw-client.ts';

/** These differ between any two connections, or are the proxy's own. */
const OWN_VARIABLES =
  'timestamp|pseudo_thread_id|rand_seed|gtid|identity|last_insert_id|(warning|^error)_count|session_track_(state|transaction)';
/** Each session has its own. In UTF-16, a zero byte precedes each character. */
const GTID_DOMAIN = /(?:(?:<0>)?\d){6}(?=(?:<0>)?-(?:<0>)?1(?:<0>)?-)/g;
/** A syntax error quotes the command's later statements too, of which the proxy may have wrapped a schema change. */
const QUOTED_REST = /(?<=error 1064 [^']*'[^;]*);.*/s;
const hex = (text: string): string => `_latin1 x'${Buffer.from(text).toString('hex')}'`;
const plainly = (sql: string): Step => ({ query: `SET STATEMENT sql_big_selects = 1 FOR ${sql} LIMIT 999` });

/** They show all that is left of a session. */
export const WHOLE_STATE: readonly Step[] = [
  plainly(`SELECT CAST(CONCAT_WS(x'3d', VARIABLE_NAME, SESSION_VALUE) AS BINARY) AS v FROM information_schema.SYSTEM_VARIABLES
    WHERE VARIABLE_SCOPE <> 'GLOBAL' AND NOT SESSION_VALUE <=> GLOBAL_VALUE AND VARIABLE_NAME NOT RLIKE ${hex(OWN_VARIABLES)} ORDER BY 1`),
  plainly(
    'SELECT @a, @b, @`two words`, @hidden, @mode, COLLATION(@a), COLLATION(@b), DATABASE(), IF(@@timestamp < 1700000010, @@timestamp, 0)',
  ),
  { query: 'SELECT @@sql_big_selects, @@last_insert_id LIMIT 1' },
  ...[0, 1, 2, 3].map((pick): Step => ({ use: 'execute', pick })),
  // The isolation level and the access mode of the next transaction show only in what it does.
  { query: 'START TRANSACTION WITH CONSISTENT SNAPSHOT' },
  plainly('SELECT * FROM app.t ORDER BY id'),
];

const COMMANDS = {
  ping: bytes([0x0e]),
  'init db': bytes([0x02], 'app'),
  'field list': bytes([0x04], 't\0'),
  'no multi-statements': bytes([0x1b, 1, 0]),
  'multi-statements': bytes([0x1b, 0, 0]),
  reset: bytes([0x1f]),
  unknown: bytes([0x55]),
};

const execute = (id: Buffer, value: number, { cursor = 0, types = true } = {}): Buffer =>
  bytes([0x17], id, [cursor], int32(1), [0], types ? [1, 3, 0] : [0], int32(value));

const USES = {
  execute: (id: Buffer) => [execute(id, 4)],
  'execute without types': (id: Buffer) => [execute(id, 5, { types: false })],
  cursor: (id: Buffer) => [execute(id, 6, { cursor: 1 })],
  fetch: (id: Buffer) => [bytes([0x1c], id, int32(3))],
  'long data': (id: Buffer) => [
    bytes([0x17], id, [0], int32(1), [0, 1, 0xfc, 0, 2], '34'),
    bytes([0x18], id, [0, 0], '12'),
    bytes([0x17], id, [0], int32(1), [0, 1, 0xfc, 0]),
    execute(id, 20),
  ],
  bulk: (id: Buffer) => [bytes([0xfa], id, [0x80, 0, 3, 0], [0], int32(10), [0], int32(11)), execute(id, 20)],
  reset: (id: Buffer) => [bytes([0x1a], id)],
  close: (id: Buffer) => [bytes([0x19], id)],
};

/**
 * One execution in a strict mode clears this column's NOT NULL flag until the server parses the statement again. It does that after any
 * change of the table, so a direct connection cannot rely on the flag either.
 */
function withoutNotNull(packet: Buffer): Buffer {
  if (packet.toString('latin1').replaceAll('\0', '').includes("'a' || 'b'"))
    packet[packet.length - 5] = packet.readUInt8(packet.length - 5) & ~1;
  return packet;
}

/** A listed error about an unknown prepared statement has the server's id, like the error itself. */
function withoutStatementId(packet: Buffer): Buffer {
  return /^.Error.1243/s.test(packet.toString('latin1').replaceAll('\0', '')) ? bytes('Error 1243') : packet;
}

export class StepRunner {
  readonly client: RawClient;
  /** The ids of the prepared statements, in the order of their preparation. */
  readonly #statements: number[] = [];

  constructor(client: RawClient) {
    this.client = client;
  }

  /** @throws Closed */
  async run(step: Exclude<Step, { event: string }>): Promise<string> {
    return (await this.#run(step)).replaceAll(GTID_DOMAIN, 'DOMAIN').replace(QUOTED_REST, '');
  }

  async #run(step: Exclude<Step, { event: string }>): Promise<string> {
    const { client } = this;
    if ('query' in step) return describe((await client.query(step.query)).map(withoutStatementId));
    if ('prepare' in step) return this.#prepare(step.prepare);
    if ('use' in step) return this.#use(USES[step.use], this.#statements.at(-1 - step.pick));
    if (step.command === 'load data')
      return describe(await client.query(`LOAD DATA LOCAL INFILE 'f' INTO TABLE t (v)`, bytes('1\n2\n')));
    if (step.command !== 'change user') return describe(await client.run(COMMANDS[step.command]));
    // It may leave the FOUND_ROWS() and the count of warnings of an earlier connection.
    const [ok = Buffer.alloc(0)] = await client.changeUser();
    return describe([ok.subarray(0, 5), ...(await client.query('SELECT 1 FROM t LIMIT 1'))]);
  }

  async #prepare(sql: string): Promise<string> {
    const packets = await this.client.run(bytes([0x16], sql));
    const [first = Buffer.alloc(0)] = packets;
    // The id is the only thing that the proxy may choose.
    if (first[0] === 0) this.#statements.push(first.readUInt32LE(1));
    if (first[0] === 0) first.fill(0, 1, 5);
    // Before an execution, this column's display width is that of the value which the server has.
    for (const packet of packets)
      if (packet.toString('latin1').replaceAll('\0', '').includes('@@last_gtid'))
        packet.fill(0, packet.length - 10, packet.length - 6);
    return describe(packets);
  }

  async #use(payloads: (id: Buffer) => Buffer[], id: number | undefined): Promise<string> {
    const responses: string[] = [];
    for (const payload of id === undefined ? [] : payloads(int32(id)))
      if (payload[0] === 0x18 || payload[0] === 0x19) this.client.send(payload);
      else responses.push(describe((await this.client.run(payload)).map(withoutNotNull)));
    return responses.join(' || ');
  }

  /** Finds out by trying whether the session holds something that no other connection could get. This spoils the session. */
  async holdsSomething(): Promise<boolean> {
    const { client } = this;
    const fails = async (sql: string): Promise<number | undefined> => {
      const last = (await client.query(sql)).at(-1);
      return last?.[0] === 0xff ? last.readUInt16LE(1) : undefined;
    };
    const isInTransaction = (((await client.run(COMMANDS.ping))[0]?.readUInt16LE(3) ?? 0) & 1) !== 0;
    if (isInTransaction) return true;
    for (const id of this.#statements)
      if ((await client.run(bytes([0x1c], int32(id), int32(0)))).at(-1)?.[0] !== 0xff) return true;
    await client.query('SET character_set_results = latin1, sql_select_limit = DEFAULT');
    const hasTableLocks = (await fails('SELECT 1 FROM app.diagnostics')) === 1100;
    const removals = [
      'RELEASE SAVEPOINT s',
      'DEALLOCATE PREPARE one',
      'HANDLER opened CLOSE',
      'SHOW CREATE TABLE app.scratch',
      'SHOW CREATE TABLE app.own',
    ];
    for (const sql of removals) if ((await fails(sql)) === undefined) return true;
    return hasTableLocks || (await client.value('SELECT RELEASE_ALL_LOCKS()')) !== '0';
  }
}
