/** Compares the outcomes that clients saw with the rows in the database. */
import assert from 'node:assert/strict';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import type { ReplicatedDatabase } from './replicated.ts';
import { until } from '@holdfast/testing/command';
import type { Write } from './writers.ts';

/** Returns a message for each contradiction between a write history and a server's rows. */
export function contradictions(writes: readonly Write[], rows: ReadonlySet<number>): string[] {
  const acknowledged = writes.filter(({ outcome }) => outcome === 'acknowledged');
  const lost = acknowledged.filter(({ id }) => !rows.has(id));
  const ghosts = writes.filter(({ id, outcome }) => outcome === 'refused' && rows.has(id));
  const latest = new Map<number, Write>();
  for (const write of acknowledged) {
    const before = latest.get(write.epoch);
    if (before === undefined || before.at < write.at) latest.set(write.epoch, write);
  }
  // The same server may be the primary in two epochs, and keep serving in between.
  const late = acknowledged.filter(({ epoch, at, server }) =>
    [...latest.values()].some((last) => last.epoch < epoch && at < last.at && last.server !== server),
  );
  return [
    ...lost.map(({ id, server }) => `${id} was acknowledged by ${server} and is lost`),
    ...ghosts.map(({ id }) => `${id} was refused and is there`),
    ...late
      .slice(0, 3)
      .map(({ id, server }) => `${id}: ${server} acknowledged while the one before still did`),
  ];
}

/** Like `contradictions`, against the current primary. Clients may keep writing meanwhile. */
export async function contradictionsIn(
  database: ReplicatedDatabase,
  writes: readonly Write[],
): Promise<string[]> {
  const before = [...writes];
  const { primary } = await database.lease();
  return contradictions(before, await rowsAt(database, primary ?? ''));
}

/** Asserts that every member has every acknowledged write, and that all members have the same rows. */
export async function assertKept(database: ReplicatedDatabase, writes: readonly Write[]): Promise<void> {
  const { primary } = await database.healthy();
  const expected = await rowsAt(database, primary ?? '');
  assert.deepEqual(contradictions(writes, expected), [], database.logs());
  for (const { id } of database.members) {
    let different: readonly number[] = [];
    await until(
      () =>
        `${id} has the rows of ${primary ?? ''}, and not others: ${different.join(' ')}\n${database.logs()}`,
      async () => {
        // Writes whose clients gave up may still commit.
        const none = new Set<number>();
        const now = await rowsAt(database, (await database.lease()).primary ?? '').catch(() => none);
        const rows = await rowsAt(database, id).catch(() => none);
        different = [...rows, ...now].filter((row) => !(rows.has(row) && now.has(row)));
        return now.size >= expected.size && different.length === 0;
      },
    );
  }
}

export async function rowsAt(database: ReplicatedDatabase, id: string): Promise<Set<number>> {
  const connection = await createConnection(connectionOptions(database.url(id)));
  try {
    const [rows] = await connection.query<RowDataPacket[]>('SELECT id FROM written');
    return new Set(rows.map((row) => Number(row['id'])));
  } finally {
    connection.destroy();
  }
}
