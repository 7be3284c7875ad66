/** Translates `database.settings` into MariaDB's variables. Pure. */
import { settingName, type DatabaseSettings } from '@holdfast/mariadb/options';

/** A value as YAML reads it. */
export type SettingInFile = string | number | boolean;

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
