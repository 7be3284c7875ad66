/** A `BackupServer` behind its agent. Both sides authenticate with the members' shared certificate. */
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { Readable } from 'node:stream';
import { json, text } from 'node:stream/consumers';
import { OperationError } from '../../base/errors.ts';
import { sendRequest } from '../../base/http-request.ts';
import { groupTls } from '../agent/group-tls.ts';
import { MEMBER_HEADER } from '../agent/member-client.ts';
import type { MemberSettings } from '../cluster/member-settings.ts';
import type { BackupServer } from './backup-server.ts';

/** A frozen server must not delay the archive for long, because another one takes over. */
const FOLLOW_TIMEOUT_MS = 2_000;
/** Finding a position reads up to one whole log file. */
const SEARCH_TIMEOUT_MS = 30_000;

/** @param certificate returns the certificate, which can be rotated at any time */
export function remoteServer(
  { id, host, agentPort: port }: Pick<MemberSettings, 'id' | 'host' | 'agentPort'>,
  certificate: () => Promise<string | undefined>,
): BackupServer {
  let pool: { readonly pem: string; readonly agent: Agent } | undefined;
  const open = async (
    method: string,
    query: object,
    signal: AbortSignal,
    body?: Readable,
  ): Promise<IncomingMessage> => {
    const pem = await certificate();
    if (pem === undefined) throw new OperationError("the database's certificate is missing");
    if (pool?.pem !== pem) pool = { pem, agent: new Agent({ ...groupTls(pem), keepAlive: true }) };
    const path = `/backup/${method}?request=${encodeURIComponent(JSON.stringify(query))}`;
    const response = await sendRequest(
      { host, port, path, method: 'POST', agent: pool.agent, signal, body },
      request,
    );
    if ((response.headers[MEMBER_HEADER] ?? id) !== id) {
      response.destroy();
      throw new OperationError('another member responds at its address');
    }
    if (response.statusCode === 200) return response;
    throw new OperationError(await text(response));
  };
  const call = async <Result>(method: string, query: object, timeout = SEARCH_TIMEOUT_MS): Promise<Result> =>
    (await json(await open(method, query, AbortSignal.timeout(timeout)))) as Result;
  return {
    id,
    follow: (query) =>
      call('follow', query, query.cursor === undefined ? SEARCH_TIMEOUT_MS : FOLLOW_TIMEOUT_MS),
    bridge: (query) => call('bridge', query),
    readEvents: (query, signal) => open('readEvents', query, signal),
    base: (query, signal) => open('base', query, signal),
    baseResult: (query) => call('baseResult', query),
    omitted: (query) => call('omitted', query),
    isMigrating: (query) => call('isMigrating', query, FOLLOW_TIMEOUT_MS),
    digest: (query, signal) => open('digest', query, signal),
    async stage(data, signal) {
      await text(
        await (data instanceof Readable ? open('stage', {}, signal, data) : open('stage', data, signal)),
      );
    },
    site: {
      fence: (query) => call('fence', query),
      position: (query) => call('position', query),
      apply: async (query, events, signal) => void (await text(await open('apply', query, signal, events))),
    },
    commit: (query) => call('commit', query),
    discard: (query) => call('discard', query),
    describe: () => call('describe', {}, FOLLOW_TIMEOUT_MS),
  };
}
