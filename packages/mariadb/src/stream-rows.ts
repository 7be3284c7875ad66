/** Reads a result that may not fit into memory. */
import type { Connection as StreamingConnection } from 'mysql2';
import type { Connection } from 'mysql2/promise';

export type RawRow = readonly (Buffer | null)[];

/** A single row can have hundreds of megabytes. */
const ROWS_AHEAD = 2;

/** Yields the bytes of each row's values. It throws if the connection is lost, also if that was before the query. */
export async function* streamRows(wrapper: Connection, sql: string): AsyncGenerator<RawRow, void> {
  // Only the driver's callback interface can stream, and its types leave out the way to it.
  const { connection } = wrapper as unknown as { readonly connection: StreamingConnection };
  const lost = Promise.withResolvers<Error>();
  // The driver reports a loss only to the connection, and an earlier one before `query` returns.
  connection.once('error', lost.resolve);
  try {
    const rows = connection
      .query({ sql, rowsAsArray: true, typeCast: false })
      .stream({ highWaterMark: ROWS_AHEAD });
    void lost.promise.then((error) => rows.destroy(error));
    yield* rows as AsyncIterable<RawRow>;
  } finally {
    connection.off('error', lost.resolve);
  }
}
