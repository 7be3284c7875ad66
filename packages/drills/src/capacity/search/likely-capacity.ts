/** Estimates the capacity that best explains all trials, as a Bayesian posterior over candidate capacities. Pure. */

export interface Trial {
  readonly users: number;
  /** The target was met. */
  readonly isMet: boolean;
}

export interface LikelyCapacity {
  readonly users: number;
  readonly low: number;
  readonly high: number;
}

/** The probabilities of missing the target far below the capacity, and of meeting it far above. */
const DISTURBED = 0.2;
const LUCKY = 0.02;
/** The relative width of the transition from success to failure. */
const WIDTH = 0.05;
/** The ratio between neighbouring candidates. */
const GRAIN = 1.02;
/** The quantiles of the posterior that bound the confidence interval. */
const RANGE = [0.05, 0.95] as const;

/** Returns the median and the interval of the capacity, which is searched between `least` and `most`. */
export function likelyCapacity(
  trials: readonly Trial[],
  { least, most }: { readonly least: number; readonly most: number },
): LikelyCapacity {
  const candidates = Array.from(
    { length: 1 + Math.ceil(Math.log(most / least) / Math.log(GRAIN)) },
    (_, at) => Math.min(most, least * GRAIN ** at),
  );
  const weights = candidates.map((capacity) =>
    trials.reduce((weight, trial) => weight * likelihood(trial, capacity), 1),
  );
  const total = weights.reduce((sum, weight) => sum + weight, 0);
  const below = (share: number): number => {
    let sum = 0;
    const at = weights.findIndex((weight) => (sum += weight) >= share * total);
    return Math.max(1, Math.round(candidates[at] ?? most));
  };
  return { users: below(0.5), low: below(RANGE[0]), high: below(RANGE[1]) };
}

function likelihood({ users, isMet }: Trial, capacity: number): number {
  const over = Math.log(users / capacity) / WIDTH;
  const success = LUCKY + (1 - DISTURBED - LUCKY) / (1 + Math.exp(over));
  return isMet ? success : 1 - success;
}
