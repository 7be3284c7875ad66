/** A small wiki for the recovery tests. A page is a row and a file. With the argument `migrate`, it creates its table. */
import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { createConnection, type RowDataPacket } from 'mysql2/promise';

const { DATABASE_URL = '', HOLDFAST_VOLUME_UPLOADS: uploads = '', PORT, HOST, TOKEN, MAIL } = process.env;

async function query(sql: string, values: string[] = []): Promise<RowDataPacket[]> {
  const connection = await createConnection(DATABASE_URL);
  return (await connection.query<RowDataPacket[]>(sql, values).finally(() => connection.destroy()))[0];
}

async function respond(method: string | undefined, path: string): Promise<object> {
  if (method === 'POST') {
    await writeFile(join(uploads, path), `the file of ${path.slice(1)}`);
    return query('INSERT INTO pages VALUES (?)', [path.slice(1)]);
  }
  if (path !== '/pages') return {};
  const names = (await query('SELECT name FROM pages ORDER BY name')).map((row) => String(row['name']));
  const pages = names.map((name) => readFile(join(uploads, name), 'utf8').catch(() => `no file of ${name}`));
  return { pages: await Promise.all(pages), token: TOKEN, mail: MAIL };
}

if (process.argv[2] === 'migrate')
  void query('CREATE TABLE IF NOT EXISTS pages (name VARCHAR(50) PRIMARY KEY)');
else
  createServer(({ method, url = '' }, response) => {
    respond(method, url).then(
      (result) => response.end(JSON.stringify(result)),
      (error: unknown) => response.writeHead(500).end(JSON.stringify({ error: String(error) })),
    );
  }).listen(Number(PORT), HOST);
process.on('SIGTERM', () => process.exit());
