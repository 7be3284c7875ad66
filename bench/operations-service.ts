/** The service of the benchmark `operations`: it holds many connections, and sends statements on them. It also runs in an image. */
import { createServer } from 'node:http';
import { createConnection, type Connection } from 'mysql2/promise';

const { DATABASE_URL: uri = '', PORT, HOST } = process.env;
/** Fewer than the listen backlog. */
const LOGINS_AT_ONCE = 50;
let connections: Connection[] = [];
const lost = new WeakSet<Connection>();
const running: Promise<unknown>[] = [];

async function respond({ pathname, searchParams }: URL): Promise<unknown> {
  const from = Number(searchParams.get('from'));
  const to = Number(searchParams.get('to'));
  if (pathname === '/open') {
    connections = connections.filter((one) => !lost.has(one));
    while (connections.length < to) {
      const length = Math.min(LOGINS_AT_ONCE, to - connections.length);
      const opened = await Promise.all(Array.from({ length }, () => createConnection(uri)));
      connections.push(...opened.map((one) => one.on('error', () => lost.add(one))));
    }
  }
  if (pathname === '/start')
    for (const [at, connection] of connections.slice(from, to).entries()) {
      const sql = searchParams.get('sql')?.replaceAll('#', String(from + at)) ?? '';
      const failed = (error: Error & { fatal?: boolean }): string => {
        if (error.fatal === true) lost.add(connection);
        return error.message;
      };
      running.push(connection.query(sql).then(() => undefined, failed));
    }
  return pathname === '/errors' ? (await Promise.all(running.splice(0))).filter(Boolean) : [];
}

process.once('SIGTERM', () => process.exit());
createServer((request, response) => {
  respond(new URL(request.url ?? '', 'http://service')).then(
    (result) => response.end(JSON.stringify(result)),
    (error: Error) => response.writeHead(500).end(error.message),
  );
}).listen(Number(PORT), HOST);
