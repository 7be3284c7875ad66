/** Runs work in order, with bounded concurrency. */

export interface Lanes {
  /** At least this many jobs run at once. It may be raised while they run. */
  readonly least: number;
  /** @default least */
  readonly most?: number;
  /** Resolves when there is room for one more beyond `least`. */
  readonly untilRoom?: (signal: AbortSignal) => Promise<void>;
}

/** Calls `done` with each result as it arrives. The first rejection is passed on, and no new work starts after it. */
export async function inLanes<Work, Result>(
  all: readonly Work[],
  lanes: Lanes,
  run: (work: Work) => Promise<Result>,
  done: (result: Result) => void,
): Promise<void> {
  const underWay = new Set<Promise<void>>();
  for (const work of all) {
    if (underWay.size >= lanes.least) await untilTurn();
    const running: Promise<void> = run(work).then((result) => {
      underWay.delete(running);
      done(result);
    });
    underWay.add(running);
  }
  await Promise.all(underWay);

  async function untilTurn(): Promise<void> {
    const over = new AbortController();
    const room = lanes.untilRoom?.(over.signal).then(() => true);
    room?.catch(() => undefined);
    try {
      while (underWay.size >= lanes.least) {
        const extra = room === undefined || underWay.size >= (lanes.most ?? lanes.least) ? [] : [room];
        if ((await Promise.race([...underWay, ...extra])) === true) return;
      }
    } finally {
      over.abort();
    }
  }
}
