/** A simulated server's responses to a member's SQL. An unknown statement is a bug in the test. */
import { positionOf } from './simulated-data.ts';
import type { SimulatedMariadb } from './simulated-mariadb.ts';
import type { ServerRow } from '@holdfast/mariadb';
import type { VirtualTime } from '@holdfast/testing/virtual-time';

type Answer = (rows: readonly ServerRow[]) => void;
type Values = readonly (string | number)[];

let connections = 1_000_000;

/** The sessions of each server, by their connection. */
const sessions = new WeakMap<SimulatedMariadb, Map<number, SimulatedSession>>();

export class SimulatedSession {
  readonly connection = (connections += 1);
  readonly #server: SimulatedMariadb;
  readonly #time: VirtualTime;
  readonly #user: string;
  readonly #timeout: number;
  #isOpen = true;

  constructor(
    server: SimulatedMariadb,
    time: VirtualTime,
    { user, timeout }: { user: string; timeout: number },
  ) {
    this.#server = server;
    this.#time = time;
    this.#user = user;
    this.#timeout = timeout;
    const all = sessions.get(server) ?? new Map<number, SimulatedSession>();
    sessions.set(server, all.set(this.connection, this));
  }

  async rows(sql: string, values: Values = []): Promise<readonly ServerRow[]> {
    if (!this.#isOpen || !this.#server.isAlive) throw new Error('the connection is closed');
    return new Promise<readonly ServerRow[]>((resolve, reject) => {
      const refuse = (why: string): void => {
        this.close();
        reject(new Error(why));
      };
      const limit = this.#time.after(this.#timeout, () => refuse('no answer in time'));
      const ask = (): void => {
        if (!this.#server.isAlive) return refuse('the server has ended');
        this.#answer(sql, values, (rows) => {
          limit.isOver = true;
          if (this.#isOpen) resolve(rows);
          else reject(new Error('the connection was ended'));
        });
      };
      if (this.#server.process.isFrozen) this.#server.whenAwake(ask);
      else ask();
    });
  }

  async run(...statements: readonly string[]): Promise<void> {
    for (const sql of statements) await this.rows(sql);
  }

  async text(expression: string): Promise<string> {
    const [row] = await this.rows(`SELECT ${expression} AS value`);
    return String(row?.['value'] ?? '');
  }

  close(): void {
    this.#isOpen = false;
    sessions.get(this.#server)?.delete(this.connection);
  }

  #answer(sql: string, values: Values, answer: Answer): void {
    const found = STATEMENTS.find(([pattern]) => pattern.test(sql));
    if (found === undefined) {
      this.#time.fault = new Error(`the simulated server does not know: ${sql}`);
      throw this.#time.fault;
    }
    const [pattern, act] = found;
    const about = { connection: this.connection, values, found: pattern.exec(sql) ?? [], time: this.#time };
    act(this.#server, about, answer);
  }

  get user(): string {
    return this.#user;
  }
}

interface Asked {
  readonly connection: number;
  readonly values: Values;
  readonly found: readonly string[];
  readonly time: VirtualTime;
}

type Statement = (server: SimulatedMariadb, asked: Asked, answer: Answer) => void;

const done =
  (act: (server: SimulatedMariadb, asked: Asked) => void): Statement =>
  (server, asked, answer) => {
    act(server, asked);
    answer([]);
  };

/** These statements need the disk, although they are not replicated. */
const written =
  (act: (server: SimulatedMariadb, asked: Asked) => void): Statement =>
  (server, asked, answer) => {
    if (server.data.isFull) asked.time.after(20, () => written(act)(server, asked, answer), server.process);
    else done(act)(server, asked, answer);
  };

const write: Statement = (server, { connection }, answer) =>
  server.write(
    connection,
    (outcome) => outcome === 'acknowledged' && answer([]),
    (sequence) => ({ sequence, server: server.number }),
  );

const applied: Statement = (server, asked, answer) => {
  const [, position = '', seconds = ''] = asked.found;
  const sequence = Number(position.split('-').at(-1));
  const until = asked.time.now + Number(seconds) * 1_000;
  const look = (): void => {
    if (server.data.log.length >= sequence) answer([{ value: 0 }]);
    else if (asked.time.now >= until) answer([{ value: -1 }]);
    else asked.time.after(5, look, server.process);
  };
  look();
};

let openings = 0;

const STATEMENTS: readonly (readonly [RegExp, Statement])[] = [
  [/^SHOW SLAVE STATUS$/, (server, _, answer) => answer(statusOf(server))],
  [
    /^SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_master_%'$/,
    (server, _, answer) =>
      answer(
        Object.entries({
          yes_tx: server.given,
          wait_sessions: server.waits,
          clients: server.readers.filter(({ acknowledges }) => acknowledges).length,
        }).map(([name, Value]) => ({ Variable_name: `Rpl_semi_sync_master_${name}`, Value })),
      ),
  ],
  [
    /^SHOW GLOBAL STATUS LIKE 'Slave_received_heartbeats'$/,
    (server, _, answer) => answer([{ Value: server.silences }]),
  ],
  [
    /^SET GLOBAL rpl_semi_sync_slave_enabled = (\d)$/,
    done((server, { found }) => {
      server.acknowledges = found[1] === '1';
    }),
  ],
  [
    /^SHOW SLAVE HOSTS$/,
    (server, _, answer) => answer(server.readers.map(({ replica }) => ({ Host: replica.runId }))),
  ],
  [
    /PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'$/,
    (server, _, answer) => answer(server.readers.map(({ connection: id, user }) => ({ id, user }))),
  ],
  [
    /PROCESSLIST WHERE USER <> 'system user'$/,
    (server, _, answer) =>
      answer([
        ...[...(sessions.get(server) ?? [])].map(([id, { user }]) => ({ id, user })),
        ...server.readers.map(({ connection: id, user }) => ({ id, user })),
      ]),
  ],
  [
    /PROCESSLIST WHERE USER NOT IN/,
    (server, _, answer) => answer([...(sessions.get(server) ?? [])].map(([id, { user }]) => ({ id, user }))),
  ],
  [/ AS isRunning, /, (_server, _asked, answer) => answer([])],
  [/^KILL (\d+)$/, done((server, { found }) => endConnection(server, Number(found[1])))],
  [/^SET (SESSION sql_log_bin|GLOBAL binlog_format|GLOBAL gtid_binlog_state)/, done(() => undefined)],
  [/^SELECT Host FROM mysql\.global_priv/, (_server, _asked, answer) => answer([{ Host: '%' }])],
  [
    /^ALTER USER \?@\? ACCOUNT (UN)?LOCK$/,
    written(({ data }, { values, found }) => {
      if (found[1] === undefined) data.locked.add(String(values[0]));
      else data.locked.delete(String(values[0]));
    }),
  ],
  [
    /^SET GLOBAL rpl_semi_sync_master_enabled = (\d)$/,
    done((server, { found }) => server.waitForReplica(found[1] === '1')),
  ],
  [
    /^SET GLOBAL read_only = 0$/,
    done((server) => {
      server.isReadOnly = false;
      server.opening = openings += 1;
    }),
  ],
  [/WHERE TIME >= 1 /, (_server, _asked, answer) => answer([])],
  [/^FLUSH .*ENGINE LOGS$/, done(({ data }) => data.sync('redo'))],
  [/^FLUSH /, done(() => undefined)],
  [
    /^SET GLOBAL innodb_flush_log_at_trx_commit = (\d)/,
    done((server, { found }) => {
      server.isRelaxed = found[1] !== '1';
    }),
  ],
  [/^SELECT @@server_id /, ({ number }, _, answer) => answer([{ value: number }])],
  [/^SELECT @@slave_parallel_threads /, (_server, _asked, answer) => answer([{ value: 32 }])],
  [/^SELECT @@gtid_binlog_state /, ({ data }, _, answer) => answer([{ value: data.logged }])],
  [
    /^SELECT @@(?:GLOBAL\.)?gtid_slave_pos AS value$/,
    ({ data }, _, answer) => answer([{ value: positionOf((data.stored ?? data.log).at(-1)) }]),
  ],
  [/^RESET MASTER$/, written(({ data }) => data.resetLog())],
  [/SET GLOBAL read_only = 1$/, (server, _, answer) => server.refuseWrites(() => answer([]))],
  [/^INSERT INTO /, write],
  [
    /^INSERT IGNORE INTO /,
    written(({ data, number, isRelaxed }, { values }) => {
      data.willCommit(isRelaxed);
      data.committed = data.log.push({
        sequence: data.log.length + 1,
        server: number,
        marker: Number(values[0]),
      });
    }),
  ],
  [
    /^SELECT \(SELECT MAX\(id\) /,
    ({ data }, _, answer) => answer([{ value: data.log.findLast(({ marker }) => marker)?.marker ?? 0 }]),
  ],
  [/^DELETE FROM /, write],
  [
    /^SELECT @@(?:GLOBAL\.)?gtid_(?:binlog|current)_pos AS value$/,
    (server, _, answer) => answer([{ value: positionOf(server.data.log.at(-1)) }]),
  ],
  [/^SELECT MASTER_GTID_WAIT\('([^']*)', (\d+)\) AS value$/, applied],
  [
    /^STOP SLAVE$/,
    (server, _, answer) => {
      server.applies = false;
      server.stopReceiving(() => answer([]));
    },
  ],
  [/^STOP SLAVE IO_THREAD$/, (server, _, answer) => server.stopReceiving(() => answer([]))],
  [/^START SLAVE IO_THREAD$/, done((server) => server.startReceiving())],
  [/; START SLAVE SQL_THREAD;/, done((server) => server.startApplying())],
  [
    /; START SLAVE;/,
    done((server) => {
      server.startReceiving();
      server.startApplying();
    }),
  ],
  [
    /^RESET SLAVE ALL$/,
    done((server) => {
      server.upstream = undefined;
      server.data.relay = [];
    }),
  ],
  [
    /^\s*CHANGE MASTER TO/,
    done((server, { values: [host, port, user] }) => server.follow(`${host} ${port}`, String(user))),
  ],
];

function endConnection(server: SimulatedMariadb, connection: number): void {
  sessions.get(server)?.get(connection)?.close();
  server.endConnection(connection);
}

function statusOf(server: SimulatedMariadb): readonly ServerRow[] {
  const { upstream, receives, applies, receiveError, applyError, received } = server;
  if (upstream === undefined) return [];
  const [host = '', port = ''] = upstream.place.split(' ');
  const words = { no: 'No', connecting: 'Connecting', yes: 'Yes' };
  return [
    {
      Master_Host: host,
      Master_Port: port,
      Slave_IO_Running: words[receives],
      Slave_SQL_Running: applies ? 'Yes' : 'No',
      Last_IO_Errno: receiveError.code,
      Last_IO_Error: receiveError.text,
      Last_SQL_Errno: applyError.code,
      Last_SQL_Error: applyError.text,
      Gtid_IO_Pos: positionOf(received),
      Seconds_Behind_Master: receives === 'yes' ? 0 : null,
    },
  ];
}
