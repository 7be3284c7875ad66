/** The main function of a router pod, which runs HAProxy, its driver and the state API. */
import { once } from 'node:events';
import { mkdir, readFile } from 'node:fs/promises';
import type { Server } from 'node:http';
import { createAdaptorServer } from '@hono/node-server';
import { messageOf, sleep, untilAborted, type Log } from '@holdfast/base';
import { recordTraffic } from '@holdfast/engine/watchers';
import { routerMetrics } from '@holdfast/router/runtime';
import { PORTS } from '../../platform/objects/names.ts';
import { runtimeSocket, type RouterSettings } from '../../platform/objects/router-settings.ts';
import { RouterDriver } from './router-driver.ts';
import { routerQueries } from './router-queries.ts';
import { RouterSource, type WatchObjects } from './router-source.ts';
import { stateApi } from './state-api.ts';

/**
 * How long clients have to reconnect elsewhere, in ms. Together with `FINISH_WITHIN` it fits into the pod's 60 s grace
 * period.
 */
const LEAVE_WITHIN = 40_000;
/**
 * How long the remaining requests then have to finish, in ms. A stopping HAProxy without a successor keeps its stick
 * tables for that long.
 */
const FINISH_WITHIN = 4_000;

export interface RouterRun {
  readonly settings: RouterSettings;
  readonly watch: WatchObjects;
  readonly log: Log;
  /** Aborted to start a graceful shutdown. */
  readonly interrupted: AbortSignal;
  /** Aborted to stop immediately. */
  readonly hurried: AbortSignal;
}

/**
 * Runs until it is interrupted. It then reports itself unready, keeps serving until every node has noticed and every
 * client has left, and returns.
 */
export async function runRouter({ settings, watch, log, interrupted, hurried }: RouterRun): Promise<void> {
  await mkdir(settings.folder, { recursive: true, mode: 0o700 });
  const token = async (): Promise<string> => (await readFile(settings.tokenFile, 'utf8')).trim();
  const rounds = new AbortController();
  const source = new RouterSource({ settings, watch, log, changed: () => driver.wake() }, rounds.signal);
  const driver = new RouterDriver({ settings, view: () => source.view(), token, log });
  const { haproxy, pins, meter } = driver;
  const isReady = (): boolean => driver.isComplete && driver.problems.length === 0 && !interrupted.aborted;
  const releaseUsers = (service: string, name: string): Promise<void> => driver.releaseUsers(service, name);
  const asked = routerQueries({
    haproxy,
    pins,
    view: () => source.view(),
    isReady,
    token,
    totals: () => meter.totals(),
    report: () => driver.report,
    drained: () => driver.drained,
    releaseUsers,
  });
  const traffic = recordTraffic(() => meter.read(rounds.signal), rounds.signal);
  const api = stateApi(asked, traffic, () => routerMetrics(runtimeSocket(settings)), driver);
  const { fetch } = api;
  const server = createAdaptorServer({ fetch }) as Server;
  const local = createAdaptorServer({ fetch }) as Server;
  await once(server.listen(PORTS.state, settings.host), 'listening');
  // Commands arrive through a forwarded port, which leads to loopback. Routing does not depend on them.
  await once(local.listen(PORTS.state, '127.0.0.1'), 'listening').catch((error: unknown) =>
    log(messageOf(error), 'warn'),
  );
  const driving = driver.run(rounds.signal);
  try {
    await untilAborted(interrupted);
    log(`shutting down: serving for another ${settings.grace / 1_000} s, then draining client connections`);
    await sleep(settings.grace, hurried);
    await driver.sendAway(LEAVE_WITHIN, hurried);
  } finally {
    rounds.abort();
    await driving;
    await driver.finish(FINISH_WITHIN, hurried);
    for (const one of [server, local]) one.close().closeAllConnections();
  }
}
