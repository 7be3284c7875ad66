// A pool of mysql2. See ../drivers.ts for what each program does.
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { createPool } from 'mysql2/promise';

const { DATABASE_URL, CLIENT, WORKERS, PAUSE, STOP } = process.env;
const pool = createPool(DATABASE_URL);

async function transaction(n) {
  const db = await pool.getConnection();
  try {
    await db.beginTransaction();
    for (const half of [1, 2])
      await db.execute('INSERT INTO work (client, n, half) VALUES (?, ?, ?)', [CLIENT, n, half]);
    await db.commit();
  } catch (error) {
    await db.rollback().catch(() => undefined);
    throw error;
  } finally {
    db.release();
  }
}

async function work(first) {
  for (let n = first; !existsSync(STOP); n += Number(WORKERS)) {
    const pause = sleep(1000 * Number(PAUSE));
    console.log(
      n,
      await transaction(n).then(
        () => 'ok',
        (error) => `error ${error.errno} ${error.message}`,
      ),
    );
    await pause;
  }
}

await Promise.all(Array.from({ length: Number(WORKERS) }, (_, first) => work(first)));
await pool.end();
