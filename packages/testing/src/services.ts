/** Tiny services as `run` lines: plain node without packages, so that they start in a tenth of a second. */
import { fixture } from './programs.ts';

/** The shell's command for a program of `packages/testing/fixtures`. */
function command(name: string): string {
  return [process.execPath, fixture(`testing/fixtures/${name}`)].map(quoted).join(' ');
}

/** A word for the shell. */
export function quoted(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`;
}

export const services = {
  /** Counts calls per user; answers `{instance, greeting, pid, user, calls}`; `greeting` is its GREETING. */
  counter: command('counter'),
  /** Asks a counter at the path `/login` for its user, and passes the answer on. */
  caller: command('caller'),
  /** Answers `{pid}` once there is a file `go` in its folder. */
  patient: command('patient'),
  /** Exits at once with code 1 and a line of output. */
  crashing: command('crashing'),
  /** Answers `/ready` with 503 for ever. */
  neverReady: command('never-ready'),
  /** Ready at once; SIGTERM does nothing. */
  stubborn: command('stubborn'),
  /** Listens to nothing and ignores SIGTERM. */
  sleeping: command('sleeping'),
  /** Writes N bytes of output when asked for `/?bytes=N`. */
  chatty: command('chatty'),
  /** Exits at once when it cannot log in to its database. */
  accountant: command('accountant'),
  /** Logs in to its database for each request, and writes a row of the table `visit`. */
  visitors: command('visitors'),
  /** Looks orders up, runs any statement, and migrates. */
  querying: command('querying'),
  /** An Express application with a log-in. */
  expressShop: command('express-shop'),
  /** Has its users' sessions in its memory; `POST /session` logs in, all else is 401 without that. */
  forgetful: command('forgetful'),
  /** Has a different bottleneck at each path. It needs a database with a table `item`. */
  bottlenecks: command('bottlenecks'),
  /** Answers with its variables, a file, or what another address says. */
  reporter: command('reporter'),
} as const;
