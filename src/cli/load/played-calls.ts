/** What the pod that plays users is asked, carried out. */
import { UserError } from '../../app/failure.ts';
import { NumberedWrites } from '../../drill/numbered-writes.ts';
import { machineTime } from '../../load/asked.ts';
import type { Load } from '../../load/load.ts';
import type { PlayCalls } from '../../load/remote/play-calls.ts';
import type { Scenario } from '../../load/scenario/scenario.ts';
import { killOwnMigrator } from '../drill/drill-database.ts';
import { isRefused } from '../drill/drill-processes.ts';
import type { VerbContext } from '../verb.ts';

export interface Playing {
  readonly load: Load;
  readonly scenario: Scenario;
}

export interface PlayedPart {
  /** Once the users are in the database. */
  readonly playing: Promise<Playing>;
  /** Settled when everybody has left. */
  readonly over: Promise<void>;
  readonly finish: () => void;
  /** DATABASE_URL is that of the migrator's account. */
  readonly context: Pick<VerbContext, 'env' | 'interrupted'>;
}

export function playedCalls({ playing, over, finish, context }: PlayedPart): PlayCalls {
  const loaded = async (): Promise<Load> => (await playing).load;
  const database = (): string => {
    const url = context.env['DATABASE_URL'];
    if (url === undefined) throw new UserError('the application has no database');
    return url;
  };
  return {
    ...writeCalls(database),
    killMigrator: () => killOwnMigrator(database(), context),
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

type WriteCalls = Pick<PlayCalls, 'startWrites' | 'nextWrite' | 'lostWrites' | 'endWrites'>;

function writeCalls(database: () => string): WriteCalls {
  let current: NumberedWrites | undefined;
  const writes = (): NumberedWrites => (current ??= new NumberedWrites(database()));
  return {
    startWrites: () => writes().start(),
    nextWrite: () => writes().next(new AbortController().signal),
    lostWrites: async () => ({ lost: await writes().lost(), count: writes().count }),
    endWrites: async () => {
      await current?.end();
      current = undefined;
    },
  };
}
