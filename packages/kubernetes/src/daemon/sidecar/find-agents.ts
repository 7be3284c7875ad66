/**
 * Finds the database's agents for a pod's SQL proxy. Agents name their peers, so one is enough.
 *
 * The headless Service lists them all, but DNS may give the address of a replaced pod for another 30 s. A second Service has a
 * cluster IP, which follows the pods at once. It only serves to ask an agent for its own address: through it, the updates and the SQL of
 * one route could reach different servers.
 */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { text } from 'node:stream/consumers';
import { errorCode, messageOf, sleep, untilTick, type Log } from '@holdfast/base';
import { sendRequest } from '@holdfast/base/network';
import { ADDRESS_PATH } from '../../platform/objects/sql-proxy-settings.ts';

/** All values are in ms. */
const TIMING = {
  /** The time between two lookups while a connection waits for a primary, while there is none, and otherwise. */
  awaited: 200,
  incomplete: 1_000,
  resting: 60_000,
  /** A cluster IP may lead to a pod that is gone, which never responds. */
  response: 1_000,
} as const;

export interface Need {
  /** Whether no agent is known to have the primary. */
  readonly isIncomplete: boolean;
  /** Whether a connection waits for a server. */
  readonly isAwaited: boolean;
}

/** Pure. @param age the time since the last lookup, in ms */
export function isLookupDue({ isIncomplete, isAwaited }: Need, age: number): boolean {
  if (isAwaited) return age >= TIMING.awaited;
  return age >= (isIncomplete ? TIMING.incomplete : TIMING.resting);
}

export interface SeedingDependencies {
  /** Each returns addresses of agents. They run independently, so one that hangs does not delay the other. */
  readonly lookups: readonly (() => Promise<readonly string[]>)[];
  readonly seed: (hosts: readonly string[]) => void;
  readonly need: () => Need;
  readonly clock: () => number;
  readonly log: Log;
}

/** Runs until the signal is aborted. After a failed lookup, its last result stays. */
export async function keepSeeding(deps: SeedingDependencies, signal: AbortSignal): Promise<void> {
  const { lookups, seed, need, clock, log } = deps;
  const sources = lookups.map((find) => ({
    find,
    hosts: [] as readonly string[],
    endedAt: -Infinity,
    isRunning: false,
    hasFailed: false,
  }));
  const refresh = async (source: (typeof sources)[number]): Promise<void> => {
    source.isRunning = true;
    try {
      source.hosts = await source.find();
      source.hasFailed = false;
      if (!signal.aborted) seed([...new Set(sources.flatMap(({ hosts }) => hosts))]);
    } catch (error) {
      if (!source.hasFailed && !signal.aborted)
        log(`can't look up the database's agents: ${messageOf(error)}`);
      source.hasFailed = true;
    }
    source.isRunning = false;
    source.endedAt = clock();
  };
  while (!signal.aborted) {
    const now = need();
    for (const source of sources)
      if (!source.isRunning && isLookupDue(now, clock() - source.endedAt)) void refresh(source);
    await sleep(now.isIncomplete ? TIMING.awaited / 2 : untilTick(TIMING.incomplete), signal);
  }
}

/** Returns the addresses of a headless Service's ready pods. */
export async function addressesOf(service: string): Promise<string[]> {
  try {
    return (await lookup(service, { all: true })).map(({ address }) => address);
  } catch (error) {
    if (errorCode(error) === 'ENOTFOUND') return [];
    throw error;
  }
}

/** Returns the address of one agent behind a Service. */
export async function addressBehind(host: string, port: number, signal: AbortSignal): Promise<string[]> {
  // The time limit starts after this, or slow DNS would make every request fail.
  const { address } = await lookup(host);
  const limit = AbortSignal.any([signal, AbortSignal.timeout(TIMING.response)]);
  const response = await sendRequest({
    host: address,
    port,
    path: ADDRESS_PATH,
    agent: false,
    signal: limit,
  });
  const body = await text(response);
  return response.statusCode === 200 && isIP(body) !== 0 ? [body] : [];
}
