/**
 * The agent's HTTP API, used by the kubelet's probes, the controller, the proxies and other members. It returns no
 * secrets.
 */
import { createServer } from 'node:http';
import { createServer as createSecureServer, type Server as SecureServer } from 'node:https';
import { pipeline } from 'node:stream/promises';
import { TLSSocket } from 'node:tls';
import { httpListener, only, serve } from '@holdfast/base/calls';
import { liveText } from '@holdfast/base/liveness';
import { LONGEST_WATCH, PROOF_HEADER } from '@holdfast/mariadb/activity';
import { serveUpdates, UPDATES_PATH } from '@holdfast/sql-proxy/agent';
import type { BackupServer } from '../backup/backup-server.ts';
import { COMPARE_PATH, questionSchema, replyText } from '../verify/questions.ts';
import type { DatabaseAgent } from './database-agent.ts';
import { EXIT_PATH } from './exit-watch.ts';
import { groupTls } from '../accounts/group-tls.ts';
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
import {
  closeOf,
  headerOf,
  json,
  jsonBody,
  routeListener,
  type Exchange,
  type Reply,
  type Routes,
} from './routes.ts';
import { PROXY_TITLE } from './member-proxy.ts';

const ONLY_MEMBERS: Reply = ['only for members of this database', 403];
const NO_SERVER: Reply = ['its server does not respond', 503];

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
 * - `/live` succeeds while the agent runs, even if MariaDB is starting, recovering or restarting. It names the children that do not respond.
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
    | 'state'
    | 'member'
    | 'metrics'
    | 'confirmedEventHold'
    | 'mayWatch'
    | 'watch'
    | 'updateFeed'
    | 'applicationAccounts'
    | 'children'
  >,
  self?: string,
  backup?: BackupServer,
): Routes {
  return {
    ...memberRoutes(agent, self),
    ...(backup && backupRoutes(backup)),
    'GET /live': () => [liveText(agent.children.problems), 200],
    'GET /ready': async () => {
      // The database's Service leads to this HAProxy.
      if (agent.children.isSilent(PROXY_TITLE)) return [agent.children.problems.join('; '), 503];
      const { state, problem } = await agent.state();
      if (state === 'ready') return [state, 200];
      return [problem === undefined ? state : `${state}: ${problem}`, 503];
    },
    'GET /state': async () => json({ ...(await agent.state()), eventHold: await agent.confirmedEventHold() }),
    'GET /metrics': async () => [await agent.metrics(), 200, 'text/plain; version=0.0.4; charset=utf-8'],
    'POST /watch': async (c) => {
      if (!agent.mayWatch(headerOf(c, PROOF_HEADER) ?? '')) return ['only for the migrator', 403];
      const ms = Number(c.query.get('for'));
      if (!(ms > 0 && ms <= LONGEST_WATCH)) return [`"for" must be between 1 and ${LONGEST_WATCH}`, 400];
      const use = await agent.watch(ms);
      return use === undefined ? NO_SERVER : json(use);
    },
    [`POST ${UPDATES_PATH}`]: ({ request, response }: Exchange) => {
      if (agent.updateFeed === undefined)
        response.writeHead(503, { connection: 'close' }).end('it is starting');
      else serveUpdates(agent.updateFeed, agent.applicationAccounts(), request, response);
    },
  };
}

function memberRoutes(agent: Pick<DatabaseAgent, 'member'>, self: string | undefined): Routes {
  const checks = CHECK_PATHS.map((path): [string, Routes[string]] => [
    `GET ${path}`,
    (c) =>
      checkMember(agent.member, self, {
        path,
        behind: c.query.get('behind') ?? undefined,
        serverState: headerOf(c, STATE_HEADER),
        proxy: c.request.socket.remoteAddress ?? '',
      }),
  ]);
  return {
    ...Object.fromEntries(checks),
    [`GET ${EXIT_PATH}`]: async (c: Exchange) => {
      await agent.member?.untilExit(closeOf(c));
      return ['exited', 200];
    },
    'GET /member': async (c) => {
      const state = await agent.member?.state();
      if (state === undefined || hasCertificate(c)) return json(state ?? {});
      return json({ ...state, problem: state.problem && withoutServerText(state.problem) });
    },
    'GET /logged': async (c) => {
      if (!hasCertificate(c)) return ONLY_MEMBERS;
      const logged = await agent.member?.logged().catch(() => undefined);
      return logged === undefined ? NO_SERVER : [logged, 200];
    },
    'GET /events': async (c) => {
      if (!hasCertificate(c)) return ONLY_MEMBERS;
      const events = await agent.member?.events.read().catch(() => undefined);
      return events === undefined ? NO_SERVER : json(events);
    },
    [`POST ${COMPARE_PATH}`]: async (c: Exchange) => {
      const { member } = agent;
      if (member === undefined || !hasCertificate(c)) return ONLY_MEMBERS;
      const question = questionSchema.safeParse(await jsonBody(c, Infinity));
      if (!question.success) return ['this release does not know that question', 400];
      return [await replyText(member.comparison.own.ask(question.data)), 200];
    },
    'GET /copy': async (c) => {
      const { member } = agent;
      const { response } = c;
      const secret = /^Bearer (.*)$/.exec(headerOf(c, 'authorization') ?? '')?.[1] ?? '';
      if (member === undefined || !hasCertificate(c) || !member.logins.mayClone(secret)) return ONLY_MEMBERS;
      if (!member.mayDonate) return ['its data is not verified to be up to date', 503];
      response.flushHeaders();
      await member.serveClone((data) => pipeline(data, response, { end: false }), closeOf(c));
      return ['', 200];
    },
  };
}

/** The TLS server accepts no client without the members' certificate. */
function hasCertificate({ request }: Exchange): boolean {
  return request.socket instanceof TLSSocket;
}

/** Removes MariaDB's own error text, which can contain row values. */
function withoutServerText(problem: string): string {
  return problem.replace(
    /\b(error \d+|mariadb\S* failed)\b.+/is,
    '$1 (the log of this server has the details)',
  );
}

export interface AgentApiOptions {
  /** This member's id, which every response names. */
  readonly self: string | undefined;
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
  routes: Routes,
  { self, port, host, certificate, check }: AgentApiOptions,
): Promise<AgentListener> {
  const listener = routeListener(routes, self === undefined ? {} : { [MEMBER_HEADER]: self });
  // The request of an SQL proxy lasts for as long as both run.
  const plain = createServer({ requestTimeout: 0 }, listener);
  const shortcut = (request: string, from: string): Promise<string> | undefined => {
    const found = parseCheck(request, from);
    return found && check(found).then(checkResponse);
  };
  if ((await certificate()) === undefined)
    return listenHttpAndHttps({ plain, shortcut, secure: undefined }, port, host);
  // Restored data arrives as one request, which may take hours.
  const secure = createSecureServer(
    { requestCert: true, rejectUnauthorized: true, requestTimeout: 0 },
    listener,
  );
  const renewed = async (): Promise<SecureServer> => {
    secure.setSecureContext(groupTls((await certificate()) ?? ''));
    return secure;
  };
  return listenHttpAndHttps({ plain, shortcut, secure: renewed }, port, host);
}

/** Serves a `BackupServer` to clients with the certificate, whose requests are trusted. */
function backupRoutes(server: BackupServer): Routes {
  const calls = { ...only(server, METHODS), ...only(server.site, ['fence', 'position', 'apply']) };
  const listener = httpListener(serve(calls, MAX_CALL_BYTES));
  return {
    'POST /backup/call': (c) =>
      hasCertificate(c) ? listener(c.request, c.response.setHeader(MEMBER_HEADER, server.id)) : ONLY_MEMBERS,
  };
}
