/** Runs one ledger process: a sequencer and its HTTP server. */
import { once } from 'node:events';
import type { Server } from 'node:http';
import { isDeepStrictEqual } from 'node:util';
import { messageOf, sleep, untilTick, type Log, type LogLevel } from '@holdfast/base';
import { signingKey } from '../checkpoint.ts';
import type { CheckpointStore } from '../checkpoint-store.ts';
import { eraseToken } from '../erase-token.ts';
import { LogGuard } from '../guard.ts';
import { LogReader } from '../log-reader.ts';
import { AppendQueue } from '../sequencer/append-queue.ts';
import { Sequencer, type SequencerState } from '../sequencer/sequencer.ts';
import { Followers } from './followers.ts';
import { LedgerMetrics } from './ledger-metrics.ts';
import { LedgerRoutes } from './ledger-routes.ts';
import { ledgerServer } from './ledger-server.ts';
import type { LedgerSettings } from './ledger-settings.ts';
import { GrowthNotifier } from './growth-notifier.ts';

/** The keep-alive timeout, in ms. */
const KEEP_ALIVE = 65_000;

/** Runs until `signal` is aborted. */
export async function runLedger(
  settings: LedgerSettings,
  checkpoints: CheckpointStore,
  log: Log,
  signal: AbortSignal,
): Promise<void> {
  const { databaseUrl: url, host, port, address, instance, app } = settings;
  const reader = new LogReader(url);
  const queue = new AppendQueue();
  const growth = new GrowthNotifier();
  const guard = new LogGuard(checkpoints, app, signingKey(settings.seed));
  guard.onCheckDue = () => queue.wake();
  const followers = new Followers(reader);
  const metrics = new LedgerMetrics();
  let state: SequencerState = { state: 'starting' };
  const sequencer = new Sequencer({
    url,
    holder: { name: instance, address },
    queue,
    reader,
    guard,
    clock: () => performance.timeOrigin + performance.now(),
    onCommit: (heads) => {
      metrics.noteCommit(heads);
      for (const { log: name, after } of heads) {
        reader.noteCommitted({ log: name, size: after.tree.size });
        followers.noteSize(name, after.tree.size);
      }
      growth.tell(heads.map((head) => head.log));
    },
    onState: (next) => {
      if (!isDeepStrictEqual(state, next)) log(describe(next), LEVELS[next.state]);
      state = next;
      // New requests are forwarded from now on, and clients retry the queued ones.
      if (next.state === 'standby') queue.sendElsewhere();
    },
  });
  const routes = new LedgerRoutes({ queue, reader, growth, guard, metrics, state: () => state });
  const server = ledgerServer({
    metrics: () => metrics.text(state, queue.length),
    routes,
    followers,
    token: settings.token,
    eraseToken: eraseToken(settings),
    leader: () => (state.state === 'standby' ? state.leader : undefined),
    log,
    signal,
    state: () => ({
      isReady: ['leading', 'standby'].includes(state.state) && !sequencer.isStalled,
      ...state,
    }),
    isStalled: () => sequencer.isStalled,
  });
  // A long timeout avoids retries caused by closing a connection just as a client reuses it.
  server.keepAliveTimeout = KEEP_ALIVE;
  server.listen(port, host);
  await once(server, 'listening');
  await Promise.all([
    sequencer.run(signal),
    followers.run(signal),
    keepCheckpoints({ guard, checkpoints, state: () => state, log }, signal),
  ]);
  await end(server);
  await reader.close();
}

interface CheckpointLoopOptions {
  readonly guard: LogGuard;
  readonly checkpoints: CheckpointStore;
  readonly state: () => SequencerState;
  readonly log: Log;
}

/** Saves checkpoints and publishes a halt, until the signal is aborted. */
async function keepCheckpoints(
  { guard, checkpoints, state, log }: CheckpointLoopOptions,
  signal: AbortSignal,
): Promise<void> {
  let logged = '';
  let reported: SequencerState | undefined;
  const update = async (): Promise<void> => {
    const now = state();
    const isDecided = now.state === 'halted' || now.state === 'leading';
    if (isDecided && !isDeepStrictEqual(now, reported))
      await checkpoints.reportHalt?.(now.state === 'halted' ? now.problem : undefined);
    reported = now;
    await guard.save();
  };
  while (!signal.aborted) {
    const problem = await update().then(() => '', messageOf);
    if (problem !== '' && problem !== logged) log(problem, 'warn');
    logged = problem;
    await sleep(untilTick(checkpoints.saveEveryMs), signal);
  }
  await guard.save().catch((error: unknown) => log(messageOf(error), 'warn'));
}

async function end(server: Server): Promise<void> {
  const closed = once(server, 'close');
  server.close();
  server.closeIdleConnections();
  // Requests that are still waiting will never get an outcome.
  setTimeout(() => server.closeAllConnections(), 500).unref();
  await closed;
}

const LEVELS: Readonly<Record<SequencerState['state'], LogLevel>> = {
  starting: 'info',
  leading: 'info',
  standby: 'info',
  away: 'warn',
  halted: 'error',
};

function describe(state: SequencerState): string {
  switch (state.state) {
    case 'starting':
      return 'starting';
    case 'leading':
      return 'leading: this process is the sequencer';
    case 'standby':
      return `standing by: ${state.leader} is the sequencer`;
    case 'halted':
    case 'away':
      return state.problem;
  }
}
