/** Implements the remote calls of the load pod. */
import { UserError, type DaemonContext } from '@holdfast/base';
import { connectionOptions, parseConnectionUrl } from '@holdfast/mariadb';
import { watchFor, watchProof } from '@holdfast/mariadb/activity';
import { killOwnMigrator } from '../../drill/faults/database.ts';
import { isRefused } from '../../drill/machine/processes.ts';
import { NumberedWrites } from '../../drill/numbered-writes.ts';
import { machineTime } from '../request-record.ts';
import { Interrupted } from '../interrupted.ts';
import type { Load } from '../load.ts';
import type { LoadPodCalls } from '../remote/load-pod-calls.ts';
import type { Scenario } from '../scenario/scenario.ts';

export interface RunningLoad {
  readonly load: Load;
  readonly scenario: Scenario;
}

export interface LoadPodState {
  /** Resolves once the users exist in the database. */
  readonly playing: Promise<RunningLoad>;
  /** Settles when all users have been removed. */
  readonly over: Promise<void>;
  readonly finish: () => void;
  /** Its DATABASE_URL uses the migrator's account. */
  readonly context: Pick<DaemonContext, 'env' | 'interrupted'>;
}

export function loadPodCalls({ playing, over, finish, context }: LoadPodState): LoadPodCalls {
  const loaded = async (): Promise<Load> => (await playing).load;
  const database = (): string => {
    const url = context.env['DATABASE_URL'];
    if (url === undefined) throw new UserError('the application has no database');
    return url;
  };
  return {
    ...writeCalls(database, context.interrupted),
    killMigrator: () => killOwnMigrator(database(), context),
    watchDatabase: async (ms) =>
      (await watchFor(ms, { server: connectionOptions(database()), signal: context.interrupted })) ?? null,
    watchProof: () => Promise.resolve(watchProof(parseConnectionUrl(database()).password)),
    begin: async () => (await playing).scenario,
    startUsers: async (users) => (await loaded()).startUsers(users),
    endUsers: async () => (await loaded()).endUsers(),
    stage: async (plan) => (await loaded()).stage(plan),
    goOn: async (users) => (await loaded()).goOn(users),
    enough: async () => (await loaded()).enough(),
    now: () => Promise.resolve(machineTime()),
    isUnreachable: isRefused,
    finish: () => Promise.resolve(finish()),
    over: async () => {
      await over;
      return { over: true };
    },
  };
}

type WriteCalls = Pick<LoadPodCalls, 'startWrites' | 'nextWrite' | 'lostWrites' | 'endWrites'>;

/** @param over also stops the writes when the client is gone and can no longer request that */
function writeCalls(database: () => string, over: AbortSignal): WriteCalls {
  let current: NumberedWrites | undefined;
  const writes = (): NumberedWrites => {
    if (over.aborted) throw new Interrupted();
    return (current ??= new NumberedWrites(database()));
  };
  const endWrites = async (): Promise<void> => {
    const ending = current;
    current = undefined;
    await ending?.end();
  };
  // There is no client left to report a failure to. The next drill recreates the schema.
  over.addEventListener('abort', () => void endWrites().catch(() => undefined), { once: true });
  return {
    startWrites: () => writes().start(),
    nextWrite: () => writes().next(over),
    lostWrites: async () => ({ lost: await writes().lost(), count: writes().count, failed: writes().failed }),
    endWrites,
  };
}
