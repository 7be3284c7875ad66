/**
 * The application whose life is tested. A payment is a row and a file, and a visit counts in the user's session. With the argument
 * `migrate` or `migrate-audit` it is a framework's migrator, with `interest` a job, with `cache` a TCP service, and with `rates` an HTTP/2 service.
 */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import type { Server } from 'node:net';
import { join } from 'node:path';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { sessionsFromEnvironment } from '@holdfast/sessions/testing';

const { DATABASE_URL = '', HOLDFAST_VOLUME_RECEIPTS: receipts, VERSION, TOKEN, MAIL, SCHEMA } = process.env;

const { AUDIT_DATABASE_URL: audit } = process.env;

async function query(sql: string, values: unknown[] = [], url = DATABASE_URL): Promise<RowDataPacket[]> {
  const connection = await createConnection(url);
  return (await connection.query<RowDataPacket[]>(sql, values).finally(() => connection.destroy()))[0];
}

async function migrate(): Promise<void> {
  await query('CREATE TABLE IF NOT EXISTS applied (version INT PRIMARY KEY)');
  const done = (await query('SELECT version FROM applied')).length;
  const schema = JSON.parse(SCHEMA ?? '') as string[];
  if (done > schema.length) throw new Error('the schema is newer than this version');
  for (const [version, sql] of [...schema.entries()].slice(done)) {
    await query(sql);
    await query('INSERT INTO applied VALUES (?)', [version]);
  }
}

async function pay(id: string): Promise<object> {
  if (receipts !== undefined) await writeFile(join(receipts, id), `receipt ${id}`, { flush: true });
  if (audit !== undefined) await query('REPLACE INTO audited VALUES (?)', [id], audit);
  return query('INSERT INTO payments (id) VALUES (?)', [id]);
}

async function contents(): Promise<object> {
  const files: Record<string, string> = {};
  for (const name of receipts === undefined ? [] : await readdir(receipts))
    if (!name.startsWith('.') && name !== 'lost+found')
      files[name] = await readFile(join(receipts ?? '', name), 'utf8');
  const audited = audit && (await query('SELECT id FROM audited', [], audit)).map(({ id }) => String(id));
  return {
    rows: await query('SELECT * FROM payments'),
    audited,
    files,
    version: VERSION,
    token: TOKEN,
    mail: MAIL,
  };
}

function serve(): void {
  if (VERSION === 'broken') process.exit(1);
  const sessions = sessionsFromEnvironment<number>({ formatVersion: 1 });
  const respond = async ({ url = '' }: IncomingMessage, visit: () => unknown): Promise<unknown> => {
    if (url.startsWith('/pay/')) return pay(url.slice('/pay/'.length));
    if (url === '/visit') return visit();
    return url === '/contents' ? contents() : {};
  };
  const server = createServer(
    sessions.serve(async (request, response, session) => {
      await respond(request, () => session?.update((visits = 0) => visits + 1)).then(
        (result) => response.end(JSON.stringify(result)),
        (error: unknown) => response.writeHead(500).end(String(error)),
      );
    }),
  ).listen(Number(process.env['PORT']), process.env['HOST']);
  for (const signal of ['SIGTERM', 'SIGINT'])
    process.once(signal, () => void sessions.left().then(() => server.close()));
}

function serveWithoutState(server: Server): void {
  server.listen(Number(process.env['PORT']), process.env['HOST']);
  for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => process.exit());
}

if (process.argv[2] === 'migrate') void migrate();
else if (process.argv[2] === 'migrate-audit')
  void query('CREATE TABLE IF NOT EXISTS audited (id VARCHAR(40) PRIMARY KEY)', [], audit);
else if (process.argv[2] === 'interest') void pay(`interest-${VERSION}`);
else if (process.argv[2] === 'cache') serveWithoutState(createServer());
else if (process.argv[2] === 'rates')
  serveWithoutState(
    createHttp2Server(({ httpVersion }, response) => response.end(JSON.stringify(httpVersion))),
  );
else serve();
