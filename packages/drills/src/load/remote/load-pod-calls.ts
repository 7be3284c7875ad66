/**
 * The remote calls that a command makes to the load pod. Arguments and results must be JSON, and the names must stay
 * compatible between releases.
 */
import type { DatabaseUse } from '@holdfast/mariadb/activity';
import type { RequestRecord } from '../request-record.ts';
import type { StageResult } from '../load.ts';
import type { StagePlan } from '../messages.ts';
import type { Scenario } from '../scenario/scenario.ts';

export interface LoadPodSettings {
  readonly scenario: Scenario;
  /** The scenario was guessed from the routes, so steps that do not work are dropped. */
  readonly isGuessed: boolean;
  /** The application's URL. */
  readonly url: string;
}

/** The result of `over`: the run has ended and the users are removed. */
export interface LoadPodDone {
  readonly over: true;
}

export interface LoadPodCalls {
  /** Resolves with the final scenario once the users are in the database. */
  begin(): Promise<Scenario>;
  startUsers(users: number): Promise<readonly string[]>;
  endUsers(): Promise<readonly string[]>;
  stage(plan: StagePlan): Promise<StageResult>;
  goOn(users: number): Promise<readonly RequestRecord[]>;
  enough(): Promise<void>;
  /** Returns the time on the clock of the requests, in ms. */
  now(): Promise<number>;
  /** Whether an address such as `10.0.0.1:80` accepts no connections. */
  isUnreachable(address: string): Promise<boolean>;
  /** Starts numbered writes to the application's database (see `packages/drills/src/drill/numbered-writes.ts`). */
  startWrites(): Promise<void>;
  nextWrite(): Promise<boolean>;
  lostWrites(): Promise<{
    readonly lost: readonly number[];
    readonly count: number;
    readonly failed?: number;
  }>;
  endWrites(): Promise<void>;
  /** Samples an external database's activity for this many ms. It is null when the database cannot be queried. */
  watchDatabase(ms: number): Promise<DatabaseUse | null>;
  /** Returns the proof with which the agent of a managed database does the same sampling. */
  watchProof(): Promise<string>;
  /** Runs the `kill-migrator` drill (see `packages/drills/src/drill/killed-migrator.ts`). */
  killMigrator(): Promise<{
    readonly kills: number;
    readonly statements: number;
    readonly wrong: readonly string[];
  }>;
  /** Stops whatever is running, and removes the users. */
  finish(): Promise<void>;
  /**
   * Resolves once all users are removed.
   * @throws the error that ended the run
   */
  over(): Promise<LoadPodDone>;
}
