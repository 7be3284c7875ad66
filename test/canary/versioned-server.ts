/**
 * A service that tells its VERSION, and fails one in FAILS requests to `/visit`. Its page loads a script with a hashed name,
 * which other versions do not have.
 */
import { createServer } from 'node:http';
import { sessionsFromEnvironment } from '../../src/session/index.ts';

const { VERSION: version = '', FAILS = 'Infinity', PORT, HOST } = process.env;
const script = `/app.${version}.js`;
const sessions = sessionsFromEnvironment<number>({ formatVersion: 1 });
let requests = 0;

const server = createServer(
  sessions.serve(async ({ url = '' }, response, session) => {
    response.setHeader('cache-control', 'no-store');
    if (url.endsWith('/visit')) {
      if (++requests % Number(FAILS) === 0)
        return void response.writeHead(500).end(JSON.stringify({ version }));
      const visits = url.startsWith('/notes') ? await session?.update((before = 0) => before + 1) : undefined;
      return void response.end(JSON.stringify({ version, visits }));
    }
    if (url === script) return void response.end(`document.title += ' ${version}'`);
    if (url.endsWith('.js') || (url === '/smoke' && version === 'smoky'))
      return void response.writeHead(404).end();
    response
      .setHeader('content-type', 'text/html')
      .end(`<title>${version}</title><script src="${script}"></script>`);
  }),
).listen(Number(PORT), HOST);
process.once('SIGTERM', () => void sessions.left().then(() => server.close()));
