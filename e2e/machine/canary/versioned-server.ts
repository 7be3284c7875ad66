/**
 * A service that tells its VERSION, and fails one in FAILS requests to `/visit`. Its page loads a script with a hashed name,
 * which other versions do not have. The versions `without PATH`, `slow`, `crashing` and `newer` do what their names say.
 */
import { createServer, type ServerResponse } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import { sessionsFromEnvironment } from '@holdfast/sessions/testing';

const { VERSION: version = '', FAILS = 'Infinity', PORT, HOST } = process.env;
const script = `/app.${version}.js`;
const sessions = sessionsFromEnvironment<number>({
  formatVersion: version === 'newer' ? 2 : 1,
  upgrade: Number,
});
let requests = 0;

async function visit(response: ServerResponse, user: string | undefined): Promise<void> {
  if (version === 'slow') await delay(1_500);
  if (version === 'crashing' && user === undefined && requests === 20) process.exit(1);
  if (++requests % Number(FAILS) === 0) {
    response.writeHead(500).end(JSON.stringify({ version }));
    return;
  }
  const visits = user && (await sessions.update(user, (before = 0) => before + 1));
  response.end(JSON.stringify({ version, visits }));
}

const server = createServer(
  sessions.serve(async ({ url = '' }, response, session) => {
    response.setHeader('cache-control', 'no-store');
    if (url.endsWith('/visit')) return visit(response, url.startsWith('/notes') ? session?.user : undefined);
    if (url === script) {
      response.end(`document.title += ' ${version}'`);
      return;
    }
    if (url.endsWith('.js') || version === `without ${url}`) {
      response.writeHead(404).end();
      return;
    }
    response
      .setHeader('content-type', 'text/html')
      .end(`<title>${version}</title><script src="${script}"></script>`);
  }),
).listen(Number(PORT), HOST);
process.once('SIGTERM', () => void sessions.left().then(() => server.close()));
