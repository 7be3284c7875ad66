/**
 * The agent's HTTP API, used by the kubelet's probes, the controller, the proxies and other members. It returns no
 * secrets.
 */
import type { Server } from 'node:http';
import { createServer as createSecureServer, type Server as SecureServer } from 'node:https';
import { Readable } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { createAdaptorServer, type HttpBindings } from '@hono/node-server';
import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import { Hono } from 'hono';
import { stream } from 'hono/streaming';
import { httpListener } from '../../base/calls/http.ts';
import { only, serve } from '../../base/calls/serve.ts';
import { LONGEST_WATCH, PROOF_HEADER } from '../activity/watch-request.ts';
import type { BackupServer } from '../backup/backup-server.ts';
import { COMPARE_PATH, questionSchema, replyText } from '../verify/questions.ts';
import type { AgentState } from './agent-state.ts';
import type { DatabaseAgent } from './database-agent.ts';
import { EXIT_PATH } from './exit-watch.ts';
import { groupTls } from './group-tls.ts';
import { listenHttpAndHttps, type AgentListener } from './http-and-https.ts';
import { MEMBER_HEADER } from './member-client.ts';
import {
  CHECK_PATHS,
  checkMember,
  checkResponse,
  parseCheck,
  STATE_HEADER,
  type CheckResult,
  type ProxyCheck,
} from './proxy-checks.ts';
import { NEWS_PATH } from '../proxy/routing/news.ts';
import { serveNews } from '../proxy/routing/remote-news.ts';

const ONLY_MEMBERS = 'only for members of this database';

export type AgentApi = Hono<{ Bindings: HttpBindings }>;

const METHODS = [
  'follow',
  'bridge',
  'readEvents',
  'base',
  'baseResult',
  'omitted',
  'isMigrating',
  'digest',
  'stage',
  'commit',
  'discard',
  'describe',
] as const;

const MAX_CALL_BYTES = 16 * 1024;

/**
 * Builds the API:
 * - `/live` succeeds while the agent runs, even if MariaDB is starting, recovering or restarting.
 * - `/ready` succeeds when MariaDB responds and has its accounts.
 * - `/state` returns an AgentState as JSON, and `/metrics` returns Prometheus metrics.
 * - `POST /watch?for=MS` returns a DatabaseUse, for `holdfast capacity`.
 * - `POST /news` serves an SQL proxy that knows the password of a service or the migrator.
 *
 * A member also serves:
 * - `/primary`, `/writer` (with `writers: all`) and `/replica?behind=SECONDS`, which return 200 while it should get such connections.
 * - `/exit`, which responds only when its server has exited.
 * - `/member` (a MemberState), `/logged` (the last GTID of each writer), `/events` (its scheduled events) and `/copy` (a clone of
 *   its data). Other members request these with the shared certificate.
 * - `POST /compare`, which serves the primary's comparison requests, and needs that certificate too.
 *
 * With backups, `/backup` serves a BackupServer to clients that have the shared certificate.
 *
 * @param self this member's id
 */
export function agentApi(
  agent: Pick<
    DatabaseAgent,
    'state' | 'member' | 'metrics' | 'mayWatch' | 'watch' | 'news' | 'applicationAccounts'
  >,
  self?: string,
  backup?: BackupServer,
): AgentApi {
  const state = (): Promise<AgentState> => agent.state();
  const api: AgentApi = new Hono();
  api.use(async (c, next) => {
    if (self !== undefined) c.header(MEMBER_HEADER, self);
    await next();
  });
  api.on('GET', [...CHECK_PATHS], async (c) => {
    const [behind, serverState] = [c.req.query('behind'), c.req.header(STATE_HEADER)];
    const check = { path: c.req.path, behind, serverState, proxy: remoteAddress(c) };
    return c.text(...(await checkMember(agent.member, self, check)));
  });
  api.get(EXIT_PATH, async (c) => {
    await agent.member?.untilExit(c.req.raw.signal);
    return c.text('exited');
  });
  api.get('/member', async (c) => {
    const memberState = await agent.member?.state();
    if (memberState === undefined) return c.json({});
    return c.json(
      hasCertificate(c)
        ? memberState
        : { ...memberState, problem: memberState.problem && withoutServerText(memberState.problem) },
    );
  });
  api.get('/logged', async (c) => {
    if (!hasCertificate(c)) return c.text(ONLY_MEMBERS, 403);
    const logged = await agent.member?.logged().catch(() => undefined);
    return logged === undefined ? c.text('its server does not respond', 503) : c.text(logged);
  });
  api.get('/events', async (c) => {
    if (!hasCertificate(c)) return c.text(ONLY_MEMBERS, 403);
    const events = await agent.member?.events.read().catch(() => undefined);
    return events === undefined ? c.text('its server does not respond', 503) : c.json(events);
  });
  api.post(COMPARE_PATH, async (c) => {
    const { member } = agent;
    if (member === undefined || !hasCertificate(c)) return c.text(ONLY_MEMBERS, 403);
    const question = questionSchema.safeParse(await c.req.json().catch(() => undefined));
    if (!question.success) return c.text('this release does not know that question', 400);
    return c.text(await replyText(member.comparison.own.ask(question.data)));
  });
  api.get('/copy', async (c) => {
    const { member } = agent;
    const secret = /^Bearer (.*)$/.exec(c.req.header('authorization') ?? '')?.[1] ?? '';
    if (member === undefined || !hasCertificate(c) || !member.logins.mayClone(secret))
      return c.text(ONLY_MEMBERS, 403);
    if (!member.mayDonate) return c.text('its data is not verified to be up to date', 503);
    return stream(c, async (out) => {
      const gone = new AbortController();
      out.onAbort(() => gone.abort());
      await member.serveClone((data) => out.pipe(Readable.toWeb(data)), gone.signal);
    });
  });
  if (backup !== undefined)
    api
      .use('/backup/*', async (c, next) => (hasCertificate(c) ? next() : c.text(ONLY_MEMBERS, 403)))
      .route('/backup', backupApi(backup));
  api.get('/live', (c) => c.text('live'));
  api.get('/ready', async (c) => {
    const { state: now, problem } = await state();
    return now === 'ready'
      ? c.text('ready')
      : c.text(problem === undefined ? now : `${now}: ${problem}`, 503);
  });
  api.get('/metrics', async (c) =>
    c.body(await agent.metrics(), 200, { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' }),
  );
  api.post('/watch', async (c) => {
    if (!agent.mayWatch(c.req.header(PROOF_HEADER) ?? '')) return c.text('only for the migrator', 403);
    const ms = Number(c.req.query('for'));
    if (!(ms > 0 && ms <= LONGEST_WATCH)) return c.text(`"for" must be between 1 and ${LONGEST_WATCH}`, 400);
    const use = await agent.watch(ms);
    return use === undefined ? c.text('its server does not respond', 503) : c.json(use);
  });
  api.post(NEWS_PATH, (c) => {
    if (agent.news === undefined) return c.text('it is starting', 503, { connection: 'close' });
    serveNews(agent.news, agent.applicationAccounts(), c.env.incoming, c.env.outgoing);
    return RESPONSE_ALREADY_SENT;
  });
  api.get('/state', async (c) => c.json(await state()));
  return api;
}

/** The TLS server accepts no client without the members' certificate. */
function hasCertificate({ env }: { readonly env?: Partial<HttpBindings> }): boolean {
  return env?.incoming?.socket instanceof TLSSocket;
}

/** Removes MariaDB's own error text, which can contain row values. */
function withoutServerText(problem: string): string {
  return problem.replace(
    /\b(error \d+|mariadb\S* failed)\b.+/is,
    '$1 (the log of this server has the details)',
  );
}

function remoteAddress({ env }: { readonly env?: Partial<HttpBindings> }): string {
  return env?.incoming?.socket.remoteAddress ?? '';
}

export interface AgentApiOptions {
  readonly port: number;
  /** The address to listen on. The default is every IPv4 and IPv6 address. */
  readonly host?: string | undefined;
  /** Returns the members' shared certificate, which can be rotated at any time. */
  readonly certificate: () => Promise<string | undefined>;
  /** Responds to a proxy's health check without the HTTP server. */
  readonly check: (check: ProxyCheck) => Promise<CheckResult>;
}

/**
 * Serves plain HTTP for probes and TLS for other members on the same port.
 * @throws OperationError if the port is in use
 */
export async function serveAgentApi(
  { fetch }: AgentApi,
  { port, host, certificate, check }: AgentApiOptions,
): Promise<AgentListener> {
  // The request of an SQL proxy lasts for as long as both run.
  const plain = createAdaptorServer({ fetch, serverOptions: { requestTimeout: 0 } }) as Server;
  const shortcut = (request: string, from: string): Promise<string> | undefined => {
    const found = parseCheck(request, from);
    return found && check(found).then(checkResponse);
  };
  if ((await certificate()) === undefined)
    return listenHttpAndHttps({ plain, shortcut, secure: undefined }, port, host);
  const secure = createAdaptorServer({
    fetch,
    createServer: createSecureServer,
    // Restored data arrives as one request, which may take hours.
    serverOptions: { requestCert: true, rejectUnauthorized: true, requestTimeout: 0 },
  }) as SecureServer;
  const renewed = async (): Promise<SecureServer> => {
    secure.setSecureContext(groupTls((await certificate()) ?? ''));
    return secure;
  };
  return listenHttpAndHttps({ plain, shortcut, secure: renewed }, port, host);
}

/**
 * Serves a `BackupServer` within its agent's API.
 * The caller must have authenticated the client, whose requests are then trusted.
 */
function backupApi(server: BackupServer): Hono<{ Bindings: HttpBindings }> {
  const calls = { ...only(server, METHODS), ...only(server.site, ['fence', 'position', 'apply']) };
  const listener = httpListener(serve(calls, MAX_CALL_BYTES));
  return new Hono<{ Bindings: HttpBindings }>().post('/call', ({ env: { incoming, outgoing } }) => {
    listener(incoming, outgoing.setHeader(MEMBER_HEADER, server.id));
    return RESPONSE_ALREADY_SENT;
  });
}
