/** A `BackupServer` behind its agent. Both sides authenticate with the members' shared certificate. */
import type { IncomingMessage } from 'node:http';
import { Agent } from 'node:https';
import { client, type Remote, type Transport } from '../../base/calls/client.ts';
import { overHttp } from '../../base/calls/http.ts';
import { only } from '../../base/calls/serve.ts';
import { OperationError } from '../../base/errors.ts';
import { withSilenceLimit } from '../../base/silence-limit.ts';
import { groupTls } from '../agent/group-tls.ts';
import { MEMBER_HEADER } from '../agent/member-client.ts';
import type { MemberSettings } from '../cluster/member-settings.ts';
import type { BackupServer, SiteServer } from './backup-server.ts';

/** A frozen server must not delay the archive for long, because another one takes over. */
const FOLLOW_TIMEOUT_MS = 2_000;
/** A server that has just started may be slow. A scan of the log may take any time, and only its silence is limited. */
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
  const within = (timeout: number): Remote<BackupServer & SiteServer> =>
    client(transport, AbortSignal.timeout(timeout));
  // Streams take as long as they need, and have a signal of their own.
  const streams = client<BackupServer & SiteServer>(transport);
  return {
    id,
    ...only(streams, ['readEvents', 'base', 'digest', 'stage']),
    follow: (query) =>
      withSilenceLimit(query.cursor === undefined ? SEARCH_TIMEOUT_MS : FOLLOW_TIMEOUT_MS, (...watch) =>
        streams.follow(query, ...watch),
      ),
    bridge: (query) => withSilenceLimit(SEARCH_TIMEOUT_MS, (...watch) => streams.bridge(query, ...watch)),
    baseResult: (query) => within(SEARCH_TIMEOUT_MS).baseResult(query),
    omitted: (query) => within(SEARCH_TIMEOUT_MS).omitted(query),
    isMigrating: (query) => within(FOLLOW_TIMEOUT_MS).isMigrating(query),
    commit: (query) => within(SEARCH_TIMEOUT_MS).commit(query),
    discard: (query) => within(SEARCH_TIMEOUT_MS).discard(query),
    describe: () => within(FOLLOW_TIMEOUT_MS).describe(),
    site: {
      fence: (query) => within(SEARCH_TIMEOUT_MS).fence(query),
      position: (query) => within(SEARCH_TIMEOUT_MS).position(query),
      apply: streams.apply,
    },
  };
}
