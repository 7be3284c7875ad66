/** How the names and values of MariaDB's variables are read. Pure. */

/** MariaDB's variables by their canonical names. Values are text, as in an option file. */
export type DatabaseSettings = Readonly<Record<string, string>>;

/** These options of my.cnf set a variable with another name. `tx_isolation` is the one that every series has. */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ['default_time_zone', 'time_zone'],
  ['transaction_isolation', 'tx_isolation'],
]);

/** Returns the canonical name. Like MariaDB, it ignores case and treats `-` as `_`. */
export function settingName(written: string): string {
  const name = written.toLowerCase().replaceAll('-', '_');
  return ALIASES.get(name) ?? name;
}

/**
 * Returns a number's plain digits, or undefined for any other text. A size may end in K, M, G or T as in an option
 * file, or in Ki, Mi, Gi or Ti as in other sizes. The result is text, because a variable has 64 bits.
 */
export function settingNumber(value: string): string | undefined {
  if (/^-?\d+\.\d+$/.test(value)) return value;
  const [, digits, unit] = /^(-?\d+)(?:([KMGT])i?)?$/i.exec(value) ?? [];
  if (digits === undefined) return undefined;
  const power = unit === undefined ? 0 : 'KMGT'.indexOf(unit.toUpperCase()) + 1;
  return String(BigInt(digits) * 1024n ** BigInt(power));
}

/** Builds a pattern from names separated by white space, in which `*` stands for any text. */
export function namesLike(names: string): RegExp {
  return new RegExp(`^(?:${names.trim().split(/\s+/).join('|').replaceAll('*', '.*')})$`);
}
