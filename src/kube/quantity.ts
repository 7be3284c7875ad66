/** Amounts as Kubernetes writes them. Pure. */

const FACTORS: ReadonlyMap<string, number> = new Map([
  ...['', 'k', 'M', 'G', 'T', 'P', 'E'].map((unit, power) => [unit, 1000 ** power] as const),
  ...['Ki', 'Mi', 'Gi', 'Ti', 'Pi', 'Ei'].map((unit, at) => [unit, 1024 ** (at + 1)] as const),
]);
/** Apart from the factors, since 9 * 0.001 is not 0.009. */
const DIVISORS: ReadonlyMap<string, number> = new Map([
  ['m', 1e3],
  ['u', 1e6],
  ['n', 1e9],
]);

/** `1Gi`, `500m` or `12e6` as a number; undefined for what is no amount. */
export function quantity(value: unknown): number | undefined {
  const [, number, unit = ''] =
    /^((?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?)([A-Za-z]*)$/.exec(String(value)) ?? [];
  if (number === undefined) return undefined;
  const [factor, divisor] = [FACTORS.get(unit), DIVISORS.get(unit)];
  if (factor !== undefined) return Number(number) * factor;
  return divisor === undefined ? undefined : Number(number) / divisor;
}
