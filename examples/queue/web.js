// POST /texts queues a text, and GET /texts/ID returns its number of words once a worker has counted them.
import { randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { Queue } from 'bullmq';
import { Redis } from 'ioredis';
import { createPool } from 'mysql2/promise';

const { DATABASE_URL, REDIS_URL, HOST, PORT } = process.env;
const database = createPool(DATABASE_URL);
const queue = new Queue('texts', {
  connection: new Redis(REDIS_URL),
  // A job that fails during a database failover is tried again.
  defaultJobOptions: { attempts: 100, backoff: 1_000, removeOnComplete: true },
});
queue.on('error', (error) => console.error(error.message));

async function respond(request) {
  if (request.url === '/ready') return [200, {}];
  if (request.method === 'POST') {
    const id = randomUUID();
    await queue.add('count', { id, text: await text(request) });
    return [202, { id }];
  }
  const [[row]] = await database.execute('SELECT words FROM texts WHERE id = ?', [
    request.url.split('/').at(-1),
  ]);
  return row === undefined ? [404, {}] : [200, row];
}

const server = createServer({ keepAliveTimeout: 120_000 }, (request, response) => {
  void respond(request)
    .catch((error) => [503, { error: error.message }])
    .then(([status, body]) =>
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body)),
    );
});
server.listen(Number(PORT), HOST);
process.once('SIGTERM', () => server.close(() => process.exit(0)));
