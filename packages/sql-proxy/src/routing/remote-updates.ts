/** Carries routing updates from an agent to a proxy over plain HTTP. They contain no secrets. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { isSameSecret } from '@holdfast/base';
import { client, httpListener, only, overHttp, serve } from '@holdfast/base/calls';
import type { Account } from '@holdfast/mariadb/accounts';
import { PROOF_HEADER } from '@holdfast/mariadb/activity';
import { UPDATES_PATH, accountProof, type AgentAddress, type UpdateSource } from './routing-update.ts';

const MAX_MESSAGE_BYTES = 1024;
/** After this many ms of silence, the system checks whether the peer still exists. */
const KEEPALIVE = 10_000;

/** @param password returns the current password of any account of the application */
export function remoteUpdates({ host, port }: AgentAddress, password: () => string): UpdateSource {
  return {
    follow: (reports, signal) => {
      const headers = { [PROOF_HEADER]: accountProof(password()) };
      const check = ({ socket }: IncomingMessage): void =>
        void socket.setNoDelay().setKeepAlive(true, KEEPALIVE);
      const transport = overHttp({ host, port, path: UPDATES_PATH, headers, agent: false, check });
      return client<UpdateSource>(transport).follow(reports, signal);
    },
  };
}

export function provenAccount(accounts: readonly Account[], proof: string): Account | undefined {
  return accounts.find(({ password, also = [] }) =>
    [password, ...also].some((one) => isSameSecret(proof, accountProof(one))),
  );
}

/** Serves one call of a proxy, if it knows the password of one of the accounts. */
export function serveUpdates(
  source: UpdateSource,
  accounts: readonly Account[],
  request: IncomingMessage,
  response: ServerResponse,
): void {
  if (provenAccount(accounts, String(request.headers[PROOF_HEADER])) === undefined) {
    response.writeHead(403, { connection: 'close' }).end('the agent does not know this account');
    return;
  }
  request.socket.setNoDelay().setKeepAlive(true, KEEPALIVE);
  httpListener(serve(only(source, ['follow']), MAX_MESSAGE_BYTES))(request, response);
}
