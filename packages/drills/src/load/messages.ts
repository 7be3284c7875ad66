/** The messages between a command and its load generator processes. */
import type { RequestRecord } from './request-record.ts';
import type { Scenario } from './scenario/scenario.ts';

/** The settings of one process. */
export interface LoadPart {
  readonly scenario: Scenario;
  /** The URL that real users use. */
  readonly url: string;
  /** This process's index, from 0, and the number of processes. */
  readonly part: number;
  readonly parts: number;
  readonly seed: number;
}

export type LoadCommand =
  | ({ readonly do: 'know' } & LoadPart)
  /** Starts the users from 1 to this number, unless they have started. */
  | { readonly do: 'start'; readonly users: number }
  | ({ readonly do: 'stage' } & StagePlan)
  /** Runs the first users in turn until `enough`, and records each request. */
  | { readonly do: 'go-on'; readonly users: number }
  | { readonly do: 'enough' }
  /** Logs out every user who has started. */
  | { readonly do: 'end' }
  /** Ends the current command early, which then sends its reply. */
  | { readonly do: 'stop' };

/** A period of constant load. */
export interface StagePlan {
  readonly users: number;
  /** How long the load settles before it is measured, and how long it is measured, in ms. */
  readonly settle: number;
  readonly measure: number;
}

export type LoadReply =
  | { readonly said: 'done'; readonly problems: readonly string[] }
  | ({ readonly said: 'stage' } & StagePart)
  | { readonly said: 'history'; readonly requests: readonly RequestRecord[] }
  | { readonly said: 'failed'; readonly message: string };

/** One process's measurements of a stage. */
export interface StagePart {
  /** How long requests were counted, in ms. */
  readonly counted: number;
  /** The requests that were scheduled in that time, those with a correct response, and those that were abandoned. */
  readonly due: number;
  readonly right: number;
  readonly late: number;
  /** The wrong responses and broken connections, by kind. */
  readonly failures: Readonly<Record<string, number>>;
  /**
   * The latencies of correct and of abandoned requests, in µs from their scheduled time, as a compressed HDR histogram.
   */
  readonly latencies: string;
  /** How late requests were sent, in the same format. */
  readonly delays: string;
  /** This process's CPU usage and its event loop utilisation, from 0 to 1. */
  readonly cpu: number;
  readonly loop: number;
  /** The backlog of requests grew so large that the stage was ended early. */
  readonly isCutShort: boolean;
}
