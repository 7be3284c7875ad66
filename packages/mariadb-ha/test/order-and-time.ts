/** Checks the section "Order and time" of docs/guides/database.md against a running application. */
import assert from 'node:assert/strict';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';

export interface Addresses {
  readonly writes: string;
  readonly reads: string;
}

const ROWS = 200;

/** How a reader waits for a writer's write in each topology. */
const OWN_WRITE = { single: () => Promise.resolve(), replication: waitAsReplica, galera: waitAsGalera };

/** The table names `one_after_the_other` and `stamped` must be unused. */
export async function assertOrderAndTime(
  addresses: Addresses,
  topology: keyof typeof OWN_WRITE,
): Promise<void> {
  const writer = await connect(addresses.writes);
  const reader = await connect(addresses.reads);
  try {
    await writer.query('CREATE TABLE one_after_the_other (n INT PRIMARY KEY)');
    const ownWrite = OWN_WRITE[topology];
    await ownWrite(writer, reader);
    await assertSameOrder(writer, reader);
    await writer.query(
      `CREATE TABLE stamped (n INT AUTO_INCREMENT PRIMARY KEY, made TIMESTAMP(6) DEFAULT CURRENT_TIMESTAMP(6),
        said DATETIME(6), id CHAR(36), chance DOUBLE)`,
    );
    await writer.query('INSERT INTO stamped (said, id, chance) VALUES (SYSDATE(6), UUID(), RAND())');
    await writer.query('BEGIN');
    await writer.query('INSERT INTO stamped (said) VALUES (NOW())');
    await writer.query('ROLLBACK');
    await writer.query('INSERT INTO stamped (said, id, chance) VALUES (NOW(6), UUID(), RAND())');
    await writer.query('INSERT INTO stamped (said) SELECT NOW(6) FROM seq_1_to_2');
    await writer.query('INSERT INTO stamped (said) VALUES (NOW(6))');
    await ownWrite(writer, reader);
    const rows = await rowsOf(writer, 'SELECT * FROM stamped ORDER BY n');
    assert.deepEqual(
      rows.map(({ n }) => n as unknown),
      [1, 3, 4, 5, 7],
      'a rollback and an INSERT ... SELECT leave gaps, and nothing else does',
    );
    assert.deepEqual(
      await rowsOf(reader, 'SELECT * FROM stamped ORDER BY n'),
      rows,
      'a stored time is the same everywhere',
    );
  } finally {
    writer.destroy();
    reader.destroy();
  }
}

/** A reader on another server sees a gapless prefix of the writes in progress. */
async function assertSameOrder(writer: Connection, reader: Connection): Promise<void> {
  const written = (async (): Promise<void> => {
    for (let n = 1; n <= ROWS; n += 1) await writer.query('INSERT INTO one_after_the_other VALUES (?)', [n]);
  })();
  for (let seen = 0; seen < ROWS;) {
    const [row] = await rowsOf(
      reader,
      'SELECT COUNT(*) AS count, COALESCE(MAX(n), 0) AS last FROM one_after_the_other',
    );
    assert.equal(row?.['count'], row?.['last'], 'an earlier write is missing');
    assert.ok(Number(row?.['last']) >= seen, 'a write is gone again');
    seen = Number(row?.['last']);
  }
  await written;
}

/** The address of `database url --read` has no read barrier. */
async function waitAsReplica(writer: Connection, reader: Connection): Promise<void> {
  const [written] = await rowsOf(writer, 'SELECT @@last_gtid AS position');
  const [waited] = await rowsOf(reader, 'SELECT MASTER_GTID_WAIT(?, 20) AS result', [written?.['position']]);
  assert.equal(waited?.['result'], 0);
}

async function waitAsGalera(_: Connection, reader: Connection): Promise<void> {
  await reader.query('SET SESSION wsrep_sync_wait = 1');
}

async function connect(url: string): Promise<Connection> {
  const connection = await createConnection(connectionOptions(url));
  connection.on('error', () => undefined);
  return connection;
}

async function rowsOf(connection: Connection, sql: string, values: unknown[] = []): Promise<RowDataPacket[]> {
  const [rows] = await connection.query<RowDataPacket[]>(sql, values);
  return rows;
}
