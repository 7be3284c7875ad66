/** Runs the SQL proxy for the one account of a pod, and serves its metrics and its probe. */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { Log } from '@holdfast/base';
import { LIVE_PATH, respondWhenLive } from '@holdfast/base/liveness';
import { isMigratorUser } from '@holdfast/mariadb/accounts';
import { passwordHashes, Routes, SqlProxy } from '@holdfast/sql-proxy';
import { remoteUpdates } from '@holdfast/sql-proxy/agent';
import { sendReport, VERSION_LENGTH } from '@holdfast/sql-proxy/statistics';
import { PORTS } from '../../platform/objects/names.ts';
import { PROXY_HOST, type SqlProxySettings } from '../../platform/objects/sql-proxy-settings.ts';
import { addressBehind, addressesOf, keepSeeding } from './find-agents.ts';

const clock = (): number => performance.now();

/** Listens until the signal is aborted. */
export async function serveSqlProxy(
  {
    direct,
    anyAgent,
    primaryWait,
    service,
    revision,
    hasStatistics,
    spreadsReads,
    hostPort,
    logins,
  }: SqlProxySettings,
  log: Log,
  signal: AbortSignal,
): Promise<void> {
  const routes = new Routes({
    sourceAt: (agent) => remoteUpdates(agent, () => direct.password),
    clock,
    log,
  });
  const hashes = new Map(
    [...logins, [direct.user, direct.password] as const].map(([user, password]) => [
      user,
      [passwordHashes(password)],
    ]),
  );
  const proxy = new SqlProxy({
    routes,
    passwords: Object.assign((user: string) => hashes.get(user) ?? [], { account: direct.user }),
    isEncrypted: true,
    primaryWait: () => primaryWait,
    spreadsReads: () => spreadsReads,
    statistics: {
      isOn: () => hasStatistics,
      version: revision.slice(0, VERSION_LENGTH),
      report: (_, report) =>
        sendReport(
          routes.agentHosts.map((host) => ({ host, port: PORTS.state })),
          direct.password,
          { ...report, service },
        ),
    },
    clock,
    log,
  });
  const metrics = createServer((request, response) => {
    if (request.url === '/metrics') respondWithMetrics(proxy, response).catch(() => response.destroy());
    else if (request.url === LIVE_PATH) void respondWhenLive(response, () => proxy.probe());
    else response.writeHead(404).end();
  });
  try {
    // Migrations take locks that are local to one server, so they never spread.
    for (const port of [PORTS.proxyWrites, hostPort ?? []].flat())
      await proxy.listen(isMigratorUser(direct.user) ? 'primary' : 'writes', PROXY_HOST, port);
    await proxy.listen('reads', PROXY_HOST, PORTS.proxyReads);
    // The pod's postStart hook waits for this port, so it comes last.
    await once(metrics.listen(PORTS.proxyMetrics), 'listening');
    const seeding = {
      lookups: [() => addressesOf(direct.host), () => addressBehind(anyAgent, PORTS.state, signal)],
      seed: (hosts: readonly string[]) => routes.seed(hosts.map((host) => ({ host, port: PORTS.state }))),
      need: () => ({ isIncomplete: routes.isIncomplete, isAwaited: proxy.waiting.size > 0 }),
      clock,
      log,
    };
    await keepSeeding(seeding, signal);
  } finally {
    metrics.close().closeAllConnections();
    await proxy.recorder?.flush();
    proxy.close();
  }
}

/** The code is loaded at the first scrape, because its memory is paid for in every pod. */
async function respondWithMetrics(proxy: SqlProxy, response: ServerResponse): Promise<void> {
  const { exposition, METRICS_CONTENT_TYPE, proxyMetrics } = await import('../../lazy/proxy-metrics.ts');
  const text = await exposition(proxyMetrics(proxy.counts));
  response.writeHead(200, { 'content-type': METRICS_CONTENT_TYPE }).end(text);
}
