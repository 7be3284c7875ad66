/** A member's session has one entry for each logged-in device, the newest last. Pure. */
export interface LogIn {
  readonly id: string;
  /** The number of calls. A lost session would show as a count that restarts. */
  readonly calls: number;
  /** The time of the login, in ms since 1970. */
  readonly since: number;
}

/** Beyond this number, the oldest login is dropped. */
const MOST_LOG_INS = 10;

export function loggedIn(logIns: readonly LogIn[] = [], logIn: LogIn): readonly LogIn[] {
  return [...logIns.slice(1 - MOST_LOG_INS), logIn];
}

/** Counts one more call for a login, if it exists. */
export function called(logIns: readonly LogIn[] | undefined, id: string): readonly LogIn[] | undefined {
  return logIns?.map((logIn) => (logIn.id === id ? { ...logIn, calls: logIn.calls + 1 } : logIn));
}

/** Removes a login, and returns undefined if it was the last. */
export function loggedOut(logIns: readonly LogIn[] = [], id: string): readonly LogIn[] | undefined {
  const left = logIns.filter((logIn) => logIn.id !== id);
  return left.length === 0 ? undefined : left;
}
