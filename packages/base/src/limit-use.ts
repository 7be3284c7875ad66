/** Describes how much of a limit is in use. The words hold no count, so they stay the same while the use varies. Pure. */

/** The status warns from this percentage on. */
const NEARLY = 80;

export interface LimitUse {
  readonly used: number;
  readonly most: number;
}

/** Returns "all" or "over N % of", to be followed by the limit, or undefined while there is room. */
export function shareInUse({ used, most }: LimitUse, nearly = NEARLY): string | undefined {
  if (used >= most) return 'all';
  return 100 * used > nearly * most ? `over ${nearly} % of` : undefined;
}
