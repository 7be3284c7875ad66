/** What users do, as the load is made of it. All durations are milliseconds. */
import type { RecordingSummary } from './left-out.ts';
import { placesIn, type Place, type Template } from './template.ts';

export const MOST_USERS = 1_000_000;

export interface Scenario {
  /** What it is, for people: the file, or the requests that were chosen without one. */
  readonly source: string;
  /** How a recording was understood, for people. */
  readonly note?: string;
  /** What was used of a recording, and what was left out. */
  readonly recording?: RecordingSummary;
  readonly target: Target;
  readonly users: Users;
  /** Of each request; one that names what is not known yet is left out. */
  readonly headers: Headers;
  /** What each user sends once, in this order, before anything is measured. */
  readonly start: readonly UserRequest[];
  /** What users do again and again, by weight. */
  readonly steps: readonly Step[];
  /** What each user who has started sends at the end. */
  readonly end: readonly UserRequest[];
}

/** When the application still serves its users well. */
export interface Target {
  /** How long an answer may take. */
  readonly within: number;
  /** Percent of all answers that have to keep to it. */
  readonly share: number;
  /** Percent of all requests that may fail. */
  readonly errors: number;
}

export interface Users {
  /** How many there are at most. */
  readonly count: number;
  /** Pause of a user between two requests, on average. */
  readonly think: number;
  /** What is known of each user, by name. */
  readonly data: Readonly<Record<string, Template>>;
  /** Texts of which each request gets one by chance, by name. */
  readonly choices: Readonly<Record<string, readonly string[]>>;
  /** SQL that adds the users to the database, and that removes them again; `@users` is their number. */
  readonly add: readonly string[];
  readonly remove: readonly string[];
}

export type Headers = readonly (readonly [name: string, value: Template])[];

export interface UserRequest {
  readonly method: string;
  readonly path: Template;
  readonly headers: Headers;
  readonly body?: Template;
  /** The status of the right answer; without it any from 200 to 399. */
  readonly status?: number;
  /** It carries a Referer of the application, as a browser's form does: Django refuses a POST over HTTPS without one. */
  readonly needsReferer?: boolean;
  /** What the user remembers of the response, by name. */
  readonly keep: Readonly<Record<string, KeepSource>>;
}

/** A list has the keys that lead to a value in JSON; in a page they name a form field or a meta tag. */
export type KeepSource =
  | readonly string[]
  | { readonly from: 'field' | 'meta' | 'header' | 'cookie'; readonly name: string };

export interface Step extends UserRequest {
  readonly name: string;
  /** How often, compared with the others. */
  readonly weight: number;
}

/** Of a request itself; the headers of the whole scenario are left out while they can't be filled in. */
export function placesOf({ path, headers, body = [] }: UserRequest): Place[] {
  return [path, body, ...headers.map(([, value]) => value)].flatMap(placesIn);
}
