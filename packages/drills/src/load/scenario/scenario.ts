/** The model of a scenario, which says what virtual users do. All durations are in ms. */
import type { RecordingSummary } from './left-out.ts';
import { placeholdersIn, type Placeholder, type Template } from './template.ts';

export const MOST_USERS = 1_000_000;

export interface Scenario {
  /** Names the scenario in reports: its file, or the requests that were guessed without one. */
  readonly source: string;
  /** Explains to the user how a recording was interpreted. */
  readonly note?: string;
  /** What was used of a recording, and what was left out. */
  readonly recording?: RecordingSummary;
  readonly target: ServiceLevel;
  readonly users: Users;
  /** Headers for every request. One whose placeholder has no value yet is left out. */
  readonly headers: Headers;
  /** The requests that each user sends once, in order, before anything is measured. */
  readonly start: readonly UserRequest[];
  /** The requests that users repeat, drawn by weight. */
  readonly steps: readonly Step[];
  /** The requests that each started user sends at the end. */
  readonly end: readonly UserRequest[];
}

/** The service level that the application must meet. */
export interface ServiceLevel {
  /** The latency limit. */
  readonly within: number;
  /** The percentage of responses that must meet it. */
  readonly share: number;
  /** The percentage of requests that may fail. */
  readonly errors: number;
}

export interface Users {
  /** The maximum number of users. */
  readonly count: number;
  /** A user's average think time between two requests. */
  readonly think: number;
  /** Values that each user has, by name. */
  readonly data: Readonly<Record<string, Template>>;
  /** Lists from which each request draws a random value, by name. */
  readonly choices: Readonly<Record<string, readonly string[]>>;
  /** The SQL that inserts the users into the database, and that removes them again. `@users` holds their number. */
  readonly add: readonly string[];
  readonly remove: readonly string[];
}

export type Headers = readonly (readonly [name: string, value: Template])[];

export interface UserRequest {
  readonly method: string;
  readonly path: Template;
  readonly headers: Headers;
  readonly body?: Template;
  /** The expected status. The default accepts 200 to 399. */
  readonly status?: number;
  /** The request gets a Referer, as a browser's form does. Django refuses a POST over HTTPS without one. */
  readonly needsReferer?: boolean;
  /** The values that the user keeps from the response, by name. */
  readonly keep: Readonly<Record<string, KeepSource>>;
}

/** A list is a path of keys into JSON. In an HTML page it names a form field or a meta tag. */
export type KeepSource =
  | readonly string[]
  | { readonly from: 'field' | 'meta' | 'header' | 'cookie'; readonly name: string };

export interface Step extends UserRequest {
  readonly name: string;
  /** How often it is drawn, relative to the other steps. */
  readonly weight: number;
}

/** Returns a request's own placeholders. Those in scenario-wide headers are optional and do not count. */
export function placeholdersOf({ path, headers, body = [] }: UserRequest): Placeholder[] {
  return [path, body, ...headers.map(([, value]) => value)].flatMap(placeholdersIn);
}
