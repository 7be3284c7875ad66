/** A `BackupServer` behind its agent. Both sides authenticate with the members' shared certificate. */
import type { IncomingMessage } from 'node:http';
import { Agent } from 'node:https';
import { OperationError, withSilenceLimit } from '@holdfast/base';
import { client, only, overHttp, type Remote, type Transport } from '@holdfast/base/calls';
import { groupTls } from '../accounts/group-tls.ts';
import { MEMBER_HEADER } from '../agent/member-client.ts';
import type { MemberSettings } from '../cluster/member-settings.ts';
import type { BackupServer, OnProgress, SiteServer } from './backup-server.ts';

/** A frozen server must not delay the archive for long, because another one takes over. */
const FOLLOW_TIMEOUT_MS = 2_000;
/** A server that has just started may be slow. For work that grows with the data, these limit only its silence. */
const SEARCH_TIMEOUT_MS = 30_000;

/** @param certificate returns the certificate, which can be rotated at any time */
export function remoteServer(
  { id, host, agentPort: port }: Pick<MemberSettings, 'id' | 'host' | 'agentPort'>,
  certificate: () => Promise<string | undefined>,
): BackupServer {
  let pool: { readonly pem: string; readonly agent: Agent } | undefined;
  const check = ({ headers }: IncomingMessage): void => {
    if ((headers[MEMBER_HEADER] ?? id) !== id)
      throw new OperationError('another member responds at its address');
  };
  const transport: Transport = async function* (request, signal) {
    const pem = await certificate();
    if (pem === undefined) throw new OperationError("the database's certificate is missing");
    if (pool?.pem !== pem) pool = { pem, agent: new Agent({ ...groupTls(pem), keepAlive: true }) };
    const to = { protocol: 'https:', host, port, path: '/backup/call', agent: pool.agent };
    yield* overHttp({ ...to, check })(request, signal);
  };
  return serverOver(id, transport);
}

export function serverOver(id: string, transport: Transport): BackupServer {
  const within = (timeout: number): Remote<BackupServer & SiteServer> =>
    client(transport, AbortSignal.timeout(timeout));
  // Streams take as long as they need, and have a signal of their own.
  const streams = client<BackupServer & SiteServer>(transport);
  return {
    id,
    ...only(streams, ['readEvents', 'base', 'digest', 'stage']),
    follow: (query, ...watch) =>
      untilSilent(streams.follow, query.cursor === undefined ? SEARCH_TIMEOUT_MS : FOLLOW_TIMEOUT_MS)(
        query,
        ...watch,
      ),
    bridge: untilSilent(streams.bridge, SEARCH_TIMEOUT_MS),
    baseResult: (query) => within(SEARCH_TIMEOUT_MS).baseResult(query),
    omitted: (query) => within(SEARCH_TIMEOUT_MS).omitted(query),
    isMigrating: (query) => within(FOLLOW_TIMEOUT_MS).isMigrating(query),
    commit: (query) => within(SEARCH_TIMEOUT_MS).commit(query),
    discard: untilSilent(streams.discard, SEARCH_TIMEOUT_MS),
    describe: () => within(FOLLOW_TIMEOUT_MS).describe(),
    site: {
      fence: (query) => within(SEARCH_TIMEOUT_MS).fence(query),
      position: (query) => within(SEARCH_TIMEOUT_MS).position(query),
      apply: streams.apply,
    },
  };
}

type Work<Query, Result> = (query: Query, signal?: AbortSignal, progress?: OnProgress) => Promise<Result>;

/** Returns a method that fails once the server has reported no progress for `silenceMs`. */
function untilSilent<Query, Result>(work: Work<Query, Result>, silenceMs: number): Work<Query, Result> {
  return (query, signal, progress) =>
    withSilenceLimit(silenceMs, (limit, heard) =>
      work(query, signal === undefined ? limit : AbortSignal.any([limit, signal]), (bytes) => {
        heard();
        progress?.(bytes);
      }),
    );
}
