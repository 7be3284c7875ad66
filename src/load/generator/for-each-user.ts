/** Logs many users in or out with bounded concurrency, and gives up when the application keeps failing. */

/** How many users one process handles at once. */
const AT_ONCE = 16;
/** After this many failures the remaining users are skipped, because each might wait for a timeout. */
const MOST_FAILURES = 5;
/** This many distinct problems are reported. */
const MOST_PROBLEMS = 5;

/** The result for one user. */
export interface UserResult {
  readonly problems: readonly string[];
  /** The failure is likely to affect the other users too. */
  readonly hasFailed: boolean;
}

/** @returns the distinct problems */
export async function forEachUser<User>(
  users: readonly User[],
  turnOf: (user: User) => Promise<UserResult>,
  isOver: () => boolean = () => false,
): Promise<string[]> {
  const distinct = new Set<string>();
  const waiting = users.toReversed();
  let failures = 0;
  const next = (): User | undefined => (failures < MOST_FAILURES && !isOver() ? waiting.pop() : undefined);
  const worker = async (): Promise<void> => {
    for (let user = next(); user !== undefined; user = next()) {
      const { problems, hasFailed } = await turnOf(user);
      for (const problem of problems) distinct.add(problem);
      if (hasFailed) failures += 1;
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
  return [...distinct].slice(0, MOST_PROBLEMS);
}
