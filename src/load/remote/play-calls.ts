/** What a verb asks of load that is made elsewhere, such as in a pod. Arguments and results are what JSON can carry. */
import type { DatabaseUse } from '../../database/activity/database-use.ts';
import type { Asked } from '../asked.ts';
import type { StageResult } from '../load.ts';
import type { StagePlan } from '../messages.ts';
import type { Scenario } from '../scenario/scenario.ts';

/** What whoever makes the load has to know from the start. */
export interface Play {
  readonly scenario: Scenario;
  /** Nobody wrote the scenario: steps without an answer are left out. */
  readonly isGuessed: boolean;
  /** Of the application, as its users have it. */
  readonly url: string;
}

/** Of what `over` says: the play has ended, and the users have left. */
export interface PlayOver {
  readonly over: true;
}

export interface PlayCalls {
  /** Answered once the users are in the database, with what they do. */
  begin(): Promise<Scenario>;
  startUsers(users: number): Promise<readonly string[]>;
  endUsers(): Promise<readonly string[]>;
  stage(plan: StagePlan): Promise<StageResult>;
  goOn(users: number): Promise<readonly Asked[]>;
  enough(): Promise<void>;
  /** ms by the clock of the requests. */
  now(): Promise<number>;
  /** Whether nobody takes connections at an address, such as `10.0.0.1:80`. */
  isUnreachable(address: string): Promise<boolean>;
  /** Numbered writes into the application's database, see `drill/numbered-writes.ts`. */
  startWrites(): Promise<void>;
  nextWrite(): Promise<boolean>;
  lostWrites(): Promise<{ readonly lost: readonly number[]; readonly count: number }>;
  endWrites(): Promise<void>;
  /** What a database of the user's own does for so many ms; null when it can't be asked. */
  watchDatabase(ms: number): Promise<DatabaseUse | null>;
  /** With which the agent of one that Holdfast runs tells the same. */
  watchProof(): Promise<string>;
  /** See `drill/killed-migrator.ts`. */
  killMigrator(): Promise<{
    readonly kills: number;
    readonly statements: number;
    readonly wrong: readonly string[];
  }>;
  /** Everybody leaves, whatever is being done. */
  finish(): Promise<void>;
  /** Answered when everybody has left. @throws what went wrong */
  over(): Promise<PlayOver>;
}
