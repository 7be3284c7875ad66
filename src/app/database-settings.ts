/** The notation of `database.settings`: how names and values are read. Pure. */

/** MariaDB's variables by their canonical names. Values are text, as in an option file. */
export type DatabaseSettings = Readonly<Record<string, string>>;

/** A value as YAML reads it. */
export type SettingInFile = string | number | boolean;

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

export function settingText(value: SettingInFile): string {
  if (typeof value === 'boolean') return value ? 'ON' : 'OFF';
  return String(value);
}

/** Sorts the names, so that reordering the file changes nothing. */
export function toSettings(written: Readonly<Record<string, SettingInFile>>): DatabaseSettings {
  const entries = Object.entries(written).map(
    ([name, value]) => [settingName(name), settingText(value)] as const,
  );
  return Object.fromEntries(entries.toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

/**
 * Returns a number's plain digits, or undefined for any other text. A size may end in K, M, G or T as in an option
 * file, or in Ki, Mi, Gi or Ti as elsewhere in holdfast.yaml. The result is text, because a variable has 64 bits.
 */
export function settingNumber(value: string): string | undefined {
  if (/^-?\d+\.\d+$/.test(value)) return value;
  const [, digits, unit] = /^(-?\d+)(?:([KMGT])i?)?$/i.exec(value) ?? [];
  if (digits === undefined) return undefined;
  const power = unit === undefined ? 0 : 'KMGT'.indexOf(unit.toUpperCase()) + 1;
  return String(BigInt(digits) * 1024n ** BigInt(power));
}
