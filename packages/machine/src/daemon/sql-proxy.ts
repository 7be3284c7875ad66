/** `holdfast sql-proxy` is the SQL proxy of an application on a machine. */
import { once } from 'node:events';
import { existsSync, statSync } from 'node:fs';
import { createLogger, textIn, type DaemonContext } from '@holdfast/base';
import { listenOnSocket, serve } from '@holdfast/base/calls';
import { applicationAccounts, parseAccounts, readAccountFiles } from '@holdfast/mariadb-ha/accounts';
import type { Account } from '@holdfast/mariadb/accounts';
import { passwordHashes, Routes, SqlProxy, type PasswordHashes } from '@holdfast/sql-proxy';
import { remoteUpdates, singleServerFeed, type AgentAddress, type Role } from '@holdfast/sql-proxy/agent';
import { QueryStore, rankQueries } from '@holdfast/sql-proxy/statistics';
import {
  START_VARIABLE,
  type ProxyControl,
  type ProxyStart,
  type ProxyTarget,
} from '../platform/database/sql-proxy-control.ts';

const HOST = '127.0.0.1';
/** This address stands for the routing updates that the proxy makes itself, because a single server has no agent. */
const OWN_FEED: AgentAddress = { host: HOST, port: 0 };
/** A file that is replaced within the resolution of the folder's time is noticed after this many ms. */
const ACCOUNTS_MAX_AGE = 1_000;
const clock = (): number => performance.now();

/** Runs until it is signalled. */
export async function sqlProxy(context: DaemonContext): Promise<number> {
  const start = JSON.parse(textIn(context.env, START_VARIABLE)) as ProxyStart;
  const log = createLogger(context)();
  const accounts = accountsIn(start);
  let target: ProxyTarget = start;
  const single = singleServerFeed(
    () => ('port' in target.servers ? { ...target.servers, access: 'open' } : { port: 0, access: 'closed' }),
    clock,
  );
  const routes = new Routes({
    sourceAt: (agent) =>
      agent.port === OWN_FEED.port ? single : remoteUpdates(agent, () => accounts().migrator.password),
    clock,
    log,
  });
  const queries = new QueryStore(Date.now());
  const proxy = new SqlProxy({
    routes,
    passwords: (user) => accounts().hashes.get(user) ?? [],
    isEncrypted: false,
    // The application goes on running if its state folder is removed.
    socketOf: (port) => [target.sockets[port]].find((path) => path !== undefined && existsSync(path)),
    primaryWait: () => target.primaryWait,
    spreadsReads: (service) => target.spreading?.includes(service) === true,
    statistics: {
      isOn: () => target.queryStatistics !== false,
      version: '',
      report: (service, report) => queries.add(service, report, Date.now()),
    },
    clock,
    log,
  });
  const control: ProxyControl = {
    async retarget(next) {
      if (!('port' in next.servers)) await single.drainServer();
      target = next;
      single.resume();
      single.publish();
      routes.seed(
        'port' in next.servers ? [OWN_FEED] : next.servers.agentPorts.map((port) => ({ host: HOST, port })),
      );
    },
    async drain(onDrained, signal) {
      routes.hold(true);
      await Promise.all([single.drainServer(), proxy.untilSessionsLeft()]);
      onDrained();
      if (!signal.aborted) await once(signal, 'abort');
      routes.hold(false);
      single.resume();
    },
    probe: () => proxy.probe(),
    counts: () => proxy.counts,
    instances: () =>
      Object.fromEntries(
        proxy.sessions.flatMap(({ server, onReplica, label }) =>
          [server, onReplica?.server].flatMap((one) =>
            one && label ? [[`${one.route.update?.port}/${one.id}`, label.instance]] : [],
          ),
        ),
      ),
    async queries(request, schemaChangedAt) {
      await proxy.recorder?.flush();
      return rankQueries(queries, request, { now: Date.now(), schemaChangedAt });
    },
  };
  await control.retarget(start);
  for (const [role, port] of Object.entries(start.ports)) await proxy.listen(role as Role, HOST, port);
  using _ = await listenOnSocket(serve(control), start.socket);
  if (!context.interrupted.aborted) await once(context.interrupted, 'abort');
  proxy.close();
  return 0;
}

interface ApplicationAccounts {
  readonly migrator: Account;
  readonly hashes: ReadonlyMap<string, readonly PasswordHashes[]>;
}

/** Passwords are rotated, and services added, while the proxy runs. The administrator cannot log in through it. */
function accountsIn({ database, accountsFolder }: ProxyStart): () => ApplicationAccounts {
  let last:
    | { readonly accounts: ApplicationAccounts; readonly changed: number; readonly at: number }
    | undefined;
  const read = (): ApplicationAccounts => {
    const changed = statSync(accountsFolder).mtimeMs;
    if (last?.changed === changed && clock() - last.at < ACCOUNTS_MAX_AGE) return last.accounts;
    const all = parseAccounts(database, readAccountFiles(accountsFolder));
    const { migrator } = all;
    const hashes = applicationAccounts(all).map(
      ({ user, password, also = [] }) => [user, [password, ...also].map(passwordHashes)] as const,
    );
    last = { accounts: { migrator, hashes: new Map(hashes) }, changed, at: clock() };
    return last.accounts;
  };
  return () => {
    try {
      return read();
    } catch (error) {
      // A file may be removed during the read, or the whole state folder, and the application goes on running.
      if (last === undefined) throw error;
      return last.accounts;
    }
  };
}
