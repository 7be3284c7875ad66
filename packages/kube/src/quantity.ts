/** Parses Kubernetes quantities. Pure. */

const FACTORS: ReadonlyMap<string, number> = new Map([
  ...['', 'k', 'M', 'G', 'T', 'P', 'E'].map((unit, power) => [unit, 1000 ** power] as const),
  ...['Ki', 'Mi', 'Gi', 'Ti', 'Pi', 'Ei'].map((unit, at) => [unit, 1024 ** (at + 1)] as const),
]);
/** These are divisors, because 9 * 0.001 is not exactly 0.009. */
const DIVISORS: ReadonlyMap<string, number> = new Map([
  ['m', 1e3],
  ['u', 1e6],
  ['n', 1e9],
]);

/** Parses `1Gi`, `500m` or `12e6` into a number. Returns undefined for anything that is not a quantity. */
export function quantity(value: unknown): number | undefined {
  const [, number, unit = ''] =
    /^((?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?)([A-Za-z]*)$/.exec(String(value)) ?? [];
  if (number === undefined) return undefined;
  const factor = FACTORS.get(unit);
  const divisor = DIVISORS.get(unit);
  if (factor !== undefined) return Number(number) * factor;
  return divisor === undefined ? undefined : Number(number) / divisor;
}
