/** What is in the database of an App of the example, asked at its pod directly. */
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { RESOURCE_TYPES } from '@holdfast/kube';
import type { Pod } from '@holdfast/kubernetes/drills';
import type { Community } from './community.ts';

const connectTimeoutMs = 5_000;
export const DATABASE_POD = 'community-database-0';

/** Connects with the migrator's account: the administrator logs in at the server itself only. */
export async function connect(app: Community): Promise<Connection> {
  const pod = await app.get<Pod>(RESOURCE_TYPES.Pod, DATABASE_POD);
  return createConnection({
    host: pod?.status?.podIP ?? '',
    user: 'holdfast-migrator',
    password: await app.secret('community-database', 'holdfast-migrator'),
    database: 'community',
    connectTimeout: connectTimeoutMs,
  });
}

/** Runs one query on a connection of its own. */
export async function query(app: Community, sql: string): Promise<readonly Record<string, unknown>[]> {
  const connection = await connect(app);
  try {
    const [rows] = await connection.query<RowDataPacket[]>(sql);
    return rows;
  } finally {
    await connection.end();
  }
}
