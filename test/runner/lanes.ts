/** Work that goes on side by side, in its order, with so many at once. */

/**
 * Calls `done` with each result as it comes. The first rejection is passed on, and nothing new is begun after it.
 * @param waiting is emptied; a later call with the same list adds lanes
 */
export async function inLanes<Work, Result>(
  waiting: Work[],
  lanes: number,
  run: (work: Work) => Promise<Result>,
  done: (result: Result) => void,
): Promise<void> {
  const lane = async (): Promise<void> => {
    for (let work = waiting.shift(); work !== undefined; work = waiting.shift())
      try {
        done(await run(work));
      } catch (error) {
        waiting.length = 0;
        throw error;
      }
  };
  await Promise.all(Array.from({ length: lanes }, lane));
}
