/** Lets many users start or end, some at a time, and gives up on an application that fails them. */

/** How many users start or end at once in one process. */
const AT_ONCE = 16;
/** When so many users have failed, the others do not try: each might wait for an answer in vain. */
const MOST_FAILURES = 5;
/** So many different problems are told. */
const MOST_PROBLEMS = 5;

/** How it went for one user. */
export interface Turn {
  readonly problems: readonly string[];
  /** In a way that is likely to meet the others, too. */
  readonly hasFailed: boolean;
}

/** @returns what went wrong, each thing once */
export async function everybody<User>(
  users: readonly User[],
  turnOf: (user: User) => Promise<Turn>,
  isOver: () => boolean = () => false,
): Promise<string[]> {
  const told = new Set<string>();
  const waiting = users.toReversed();
  let failures = 0;
  const next = (): User | undefined => (failures < MOST_FAILURES && !isOver() ? waiting.pop() : undefined);
  const worker = async (): Promise<void> => {
    for (let user = next(); user !== undefined; user = next()) {
      const { problems, hasFailed } = await turnOf(user);
      for (const problem of problems) told.add(problem);
      if (hasFailed) failures += 1;
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
  return [...told].slice(0, MOST_PROBLEMS);
}
