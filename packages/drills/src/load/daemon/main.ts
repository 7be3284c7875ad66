/**
 * `holdfast load` runs the virtual users of `capacity` and `drill` in a pod. When its client stops polling, it removes
 * the users and exits.
 */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createAdaptorServer } from '@hono/node-server';
import { createLogger, messageOf, sleep, UserError, type DaemonContext } from '@holdfast/base';
import { PORTS } from '@holdfast/kubernetes/drills';
import { answeredScenario } from '../working-steps.ts';
import { callsApi } from '../remote/calls-api.ts';
import type { LoadPodSettings } from '../remote/load-pod-calls.ts';
import { LOST_AFTER } from '../remote/remote-calls.ts';
import { withUsers } from '../virtual-users.ts';
import { loadPodCalls, type RunningLoad } from './calls.ts';

/** The pod gives up on its client slightly later than the client gives up on the pod, in ms. */
const SILENT_AFTER = LOST_AFTER + 5_000;
const POLL_INTERVAL = 1_000;
/** The server stays up this many ms longer, so that the client can fetch the last result. */
const LINGER = 2_000;

/** The settings come from the files in HOLDFAST_LOAD_FOLDER and from DATABASE_URL. */
export async function load(context: DaemonContext): Promise<number> {
  const folder = context.env['HOLDFAST_LOAD_FOLDER'];
  if (folder === undefined)
    throw new UserError('load is for the pod that capacity and drill start on a cluster');
  const [play, token] = await Promise.all(
    ['play.json', 'token'].map((name) => readFile(join(folder, name), 'utf8')),
  );
  const end = new AbortController();
  const interrupted = AbortSignal.any([context.interrupted, end.signal]);
  const playing = Promise.withResolvers<RunningLoad>();
  const over = runUsers(
    JSON.parse(play ?? '') as LoadPodSettings,
    { ...context, interrupted },
    playing.resolve,
  );
  over.catch(playing.reject);
  // The error reaches the client through its next call.
  playing.promise.catch(() => undefined);
  const calls = loadPodCalls({
    playing: playing.promise,
    over,
    finish: () => end.abort(),
    context: { ...context, interrupted },
  });
  let heard = performance.now();
  const api = callsApi(calls, {
    token: token ?? '',
    heard: () => (heard = performance.now()),
  });
  const server = createAdaptorServer({ fetch: api.fetch }).listen(PORTS.state);
  const watch = setInterval(() => {
    if (performance.now() - heard > SILENT_AFTER) end.abort();
  }, POLL_INTERVAL);
  try {
    await over;
    return 0;
  } catch (error) {
    createLogger(context)()(messageOf(error), 'error');
    return 0;
  } finally {
    clearInterval(watch);
    await sleep(LINGER);
    server.close();
  }
}

/** Resolves when the users have been created, used and removed again. */
async function runUsers(
  { scenario: requested, isGuessed, url }: LoadPodSettings,
  context: DaemonContext,
  begun: (playing: RunningLoad) => void,
): Promise<void> {
  const scenario = isGuessed ? await answeredScenario(requested, url) : requested;
  const writer = context.env['DATABASE_URL'];
  const tested = { url, ...(writer === undefined ? {} : { database: { writer } }) };
  await withUsers({ ...context, scenario, tested, notify: createLogger(context)() }, async (load) => {
    begun({ load, scenario });
    if (!context.interrupted.aborted) await once(context.interrupted, 'abort');
  });
}
