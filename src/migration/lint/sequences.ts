/** Reads the positions of a database's sequences. Replayed statements consume values, which no rollback returns. */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import type { Schema } from '../schema/fingerprint.ts';
import { quoted } from '../own-tables.ts';

export interface SequenceState {
  readonly next: bigint;
  readonly increment: bigint;
}

/** The states by sequence name. */
export type SequenceStates = ReadonlyMap<string, SequenceState>;

/** Reads the state of each sequence in the schema. */
export async function readSequences(connection: Connection, schema: Schema): Promise<SequenceStates> {
  const names = [...schema.keys()].flatMap((object) => /^sequence (.*)$/s.exec(object)?.[1] ?? []);
  const states = new Map<string, SequenceState>();
  for (const name of names) {
    const [[row = {}]] = await connection.query<RowDataPacket[]>(
      `SELECT CAST(next_not_cached_value AS CHAR) AS next, CAST(increment AS CHAR) AS increment FROM ${quoted(name)}`,
    );
    const { next, increment } = row as { next?: string; increment?: string };
    states.set(name, { next: BigInt(next ?? '0'), increment: BigInt(increment ?? '1') });
  }
  return states;
}

/** Returns the sequences that have moved backwards. Pure. */
export function restarted(before: SequenceStates, after: SequenceStates): string[] {
  return [...before].flatMap(([name, was]) => {
    const is = after.get(name);
    if (!is) return [];
    const isBack = was.increment < 0n ? is.next > was.next : is.next < was.next;
    return isBack ? [name] : [];
  });
}
