/**
 * The drain sidecar, which delays an instance's termination. The pod's preStop hook requests `/drain`, and gets a
 * response once no router has users on the instance or will send new ones, and all sessions have been handed off. When
 * the drain time is over, the routers are told to release the remaining sticky sessions, so that no user is sent to a
 * stopping instance. Any client can reach the port, so a request has no effect unless the pod is really terminating,
 * and one request cannot shorten another's time.
 */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { createServer, type ServerResponse } from 'node:http';
import { sleepOrThrow, type Log } from '@holdfast/base';
import { requestRelease, fetchSlotCount, fetchRouterStates } from './drain-requests.ts';
import {
  maxDrainTime,
  RELEASE_TIMEOUT_MS,
  type DrainSettings,
} from '../../platform/objects/drain-settings.ts';
import { describePoll, isDrained, unanswered, type DrainPoll } from './drain-verdict.ts';

/** This duplicates `PORTS.drain`, because importing that would load more modules. */
export const DRAIN_PORT = 23_390;
/** The polling interval, in ms. */
const PAUSE = 500;
const RELEASE_PAUSE = 200;
const TERMINATION_POLL = 50;

interface Drain {
  readonly settings: DrainSettings;
  readonly log: Log;
}

/** Listens until the signal is aborted. */
export async function serveDrain(settings: DrainSettings, log: Log, signal: AbortSignal): Promise<void> {
  // The volume outlives the containers when the kubelet recreates the pod's sandbox.
  await rm(settings.termination.file, { force: true });
  const server = createServer((request, response) => {
    if (request.url === '/live') response.end('live\n');
    else if (request.url === '/drain') void respondWhenDrained({ settings, log }, response, signal);
    else response.writeHead(404).end();
  });
  server.requestTimeout = 0;
  server.listen(DRAIN_PORT, settings.host);
  await once(server, 'listening');
  if (!signal.aborted) await once(signal, 'abort');
  server.close();
  server.closeAllConnections();
}

/** Also returns when the client disconnects. */
async function respondWhenDrained(
  drain: Drain,
  response: ServerResponse,
  signal: AbortSignal,
): Promise<void> {
  const gone = new AbortController();
  response.once('close', () => gone.abort());
  const over = AbortSignal.any([signal, gone.signal]);
  try {
    if (!(await isTerminating(drain.settings, over))) {
      response.writeHead(403).end('the pod is not terminating\n');
      return;
    }
    const [isInTime] = await Promise.all([
      drainedInTime(drain, over),
      sleepOrThrow(drain.settings.linger, over),
    ]);
    if (isInTime) drain.log('drained: no router has users here, and none sends new ones');
    else if (drain.settings.sessions !== undefined)
      drain.log('the drain time is over: sessions are left here', 'warn');
    else await releaseUsers(drain, over);
    response.end('drained\n');
  } catch (error) {
    if (!over.aborted) throw error;
  }
}

async function isTerminating({ termination }: DrainSettings, signal: AbortSignal): Promise<boolean> {
  const giveUp = performance.now() + termination.within;
  while (!existsSync(termination.file)) {
    if (performance.now() >= giveUp) return false;
    await sleepOrThrow(TERMINATION_POLL, signal);
  }
  return true;
}

/** @returns false when the drain time is over before the instance is drained */
async function drainedInTime({ settings, log }: Drain, signal: AbortSignal): Promise<boolean> {
  const limit = AbortSignal.timeout(maxDrainTime(settings));
  const either = AbortSignal.any([signal, limit]);
  let absent = 0;
  let said = '';
  while (!limit.aborted) {
    const round = await pollDrain(settings, either).catch(String);
    absent = typeof round !== 'string' && round.routers.size === 0 ? absent + 1 : 0;
    if (typeof round !== 'string' && isDrained(round, absent)) return true;
    const about = typeof round === 'string' ? round : describePoll(round);
    if (about !== said && !limit.aborted) log(`waits: ${about}`);
    said = about;
    await sleepOrThrow(PAUSE, either).catch(() => signal.throwIfAborted());
  }
  return false;
}

async function pollDrain(settings: DrainSettings, signal: AbortSignal): Promise<DrainPoll> {
  const [routers, slots] = await Promise.all([
    fetchRouterStates(settings, signal),
    fetchSlotCount(settings, signal),
  ]);
  return { routers, slots };
}

/**
 * Retries unresponsive routers for a while. The request is idempotent for those that have already released the users.
 */
async function releaseUsers({ settings, log }: Drain, signal: AbortSignal): Promise<void> {
  log('the drain time is over: asking the routers to release the users', 'warn');
  const limit = AbortSignal.timeout(RELEASE_TIMEOUT_MS);
  const either = AbortSignal.any([signal, limit]);
  for (;;) {
    const round = await requestRelease(settings, either).catch(String);
    const open = typeof round === 'string' ? [round] : unanswered(round);
    if (open.length === 0) return log('all users have been released');
    if (limit.aborted)
      return log(
        `terminating although these routers have not released the users: ${open.join(', ')}`,
        'warn',
      );
    await sleepOrThrow(RELEASE_PAUSE, either).catch(() => signal.throwIfAborted());
  }
}
