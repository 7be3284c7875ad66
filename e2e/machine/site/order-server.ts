/** A service that stores each order as a file, a row and a ledger entry. */
import { readdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createPool, type RowDataPacket } from 'mysql2/promise';
import { Ledger } from '@holdfast/ledger/client';

const { DATABASE_URL = '', HOLDFAST_VOLUME_FILES: folder = '', TOKEN, MAIL, PORT, HOST } = process.env;
const database = createPool(DATABASE_URL);
const ledger = new Ledger();

async function entries(from = 1): ReturnType<Ledger['read']> {
  const page = await ledger.read('orders', from);
  return page.length === 0 ? [] : [...page, ...(await entries(from + page.length))];
}

async function respond([, action, id = '']: string[]): Promise<object> {
  if (action === 'order') {
    writeFileSync(`${folder}/${id}`, id);
    await database.query("INSERT INTO orders (id, note) VALUES (?, '')", [id]);
    return ledger.append('orders', { key: id, payload: id });
  }
  if (action !== 'content') return {};
  const [rows] = await database.query<RowDataPacket[]>('SELECT id FROM orders');
  return {
    rows: rows.map((row) => Number(row['id'])),
    files: readdirSync(folder).map(Number),
    entries: (await entries()).map(({ key }) => Number(key)),
    origin: (await ledger.checkpoint('orders')).split('\n')[0],
    secrets: [TOKEN, MAIL],
  };
}

createServer(({ url = '' }, response) => {
  respond(url.split('/')).then(
    (result) => response.end(JSON.stringify(result)),
    (error: unknown) => response.writeHead(500).end(String(error)),
  );
}).listen(Number(PORT), HOST);
process.once('SIGTERM', () => process.exit());
