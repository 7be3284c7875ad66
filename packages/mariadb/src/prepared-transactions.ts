/** Lists a server's prepared XA transactions, which keep their locks until somebody commits them or rolls them back. */
import type { ServerSession } from './server-session.ts';

/** Returns each id as `XA COMMIT` takes it. An id is any bytes, so only hex is safe in SQL and in a shell. */
export async function preparedTransactions(session: ServerSession): Promise<string[]> {
  await session.run('SET character_set_results = binary');
  const rows = await session.rows('XA RECOVER');
  await session.run('SET character_set_results = utf8mb4');
  return rows.map(({ formatID, gtrid_length: length, data }) => {
    const id = Buffer.from(data as string);
    const hex = (part: Buffer): string => `X'${part.toString('hex')}'`;
    return [hex(id.subarray(0, Number(length))), hex(id.subarray(Number(length))), String(formatID)].join();
  });
}
