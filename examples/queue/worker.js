// Counts the words of queued texts. A job may run twice, so storing its result is idempotent.
import { Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { createPool } from 'mysql2/promise';

const database = createPool(process.env.DATABASE_URL);

async function count({ data: { id, text } }) {
  await database.execute('REPLACE INTO texts VALUES (?, ?)', [id, text.match(/\S+/g)?.length ?? 0]);
}

// A worker must wait for Redis however long that takes.
const connection = new Redis(process.env.REDIS_URL, { maxRetriesPerRequest: null });
const worker = new Worker('texts', count, { connection });
worker.on('error', (error) => console.error(error.message));
process.once('SIGTERM', () => void worker.close().then(() => process.exit(0)));
