/**
 * `holdfast load` runs the virtual users of `capacity` and `drill` in a pod. When its client stops polling, it removes
 * the users and exits.
 */
import { createAdaptorServer } from '@hono/node-server';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf, UserError } from '../../base/errors.ts';
import { sleep } from '../../base/sleep.ts';
import { answeredScenario } from '../../load/answered-steps.ts';
import { callsApi } from '../../load/remote/calls-api.ts';
import type { Play } from '../../load/remote/play-calls.ts';
import { LOST_AFTER } from '../../load/remote/remote-calls.ts';
import { PORTS } from '../../platform/kubernetes/objects/names.ts';
import { print } from '../output.ts';
import { playedCalls, type Playing } from './played-calls.ts';
import { withUsers } from './played-users.ts';
import type { CommonOptions, VerbContext } from '../verb.ts';

/** The pod gives up on its client slightly later than the client gives up on the pod, in ms. */
const SILENT_AFTER = LOST_AFTER + 5_000;
const LOOK_INTERVAL = 1_000;
/** The server stays up this many ms longer, so that the client can fetch the last result. */
const LINGER = 2_000;

/** The settings come from the files in HOLDFAST_LOAD_FOLDER and from DATABASE_URL. */
export async function load(_options: CommonOptions, context: VerbContext): Promise<number> {
  const folder = context.env['HOLDFAST_LOAD_FOLDER'];
  if (folder === undefined)
    throw new UserError('load is for the pod that capacity and drill start on a cluster');
  const [play, token] = await Promise.all(
    ['play.json', 'token'].map((name) => readFile(join(folder, name), 'utf8')),
  );
  const end = new AbortController();
  const interrupted = AbortSignal.any([context.interrupted, end.signal]);
  const playing = Promise.withResolvers<Playing>();
  const over = played(JSON.parse(play ?? '') as Play, { ...context, interrupted }, playing.resolve);
  over.catch(playing.reject);
  // The error reaches the client through its next call.
  playing.promise.catch(() => undefined);
  const calls = playedCalls({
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
  }, LOOK_INTERVAL);
  try {
    await over;
    return 0;
  } catch (error) {
    print(context, messageOf(error), 'stderr');
    return 0;
  } finally {
    clearInterval(watch);
    await sleep(LINGER);
    server.close();
  }
}

/** Resolves when the users have been created, used and removed again. */
async function played(
  { scenario: wanted, isGuessed, url }: Play,
  { env, interrupted, hurried, stderr }: VerbContext,
  begun: (playing: Playing) => void,
): Promise<void> {
  const scenario = isGuessed ? await answeredScenario(wanted, url) : wanted;
  const writer = env['DATABASE_URL'];
  const tested = { url, ...(writer === undefined ? {} : { database: { writer } }) };
  await withUsers({ scenario, tested, interrupted, hurried, stderr }, async (load) => {
    begun({ load, scenario });
    if (!interrupted.aborted) await once(interrupted, 'abort');
  });
}
