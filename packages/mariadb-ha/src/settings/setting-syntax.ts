/** Writes settings as SQL and as option lines. No name or value can end its statement or its line. Pure. */
import { settingNumber, type DatabaseSettings } from '@holdfast/mariadb/options';
import { hexText, quotedName } from '@holdfast/mariadb/sql';
import { quotedOption } from '../programs/option-file.ts';
import type { SettingChange } from './default-settings.ts';

/** SQL takes no size suffix, and no text for a numeric variable. A hex literal means the same in every `sql_mode`. */
export function setGlobalSql([name, value]: SettingChange): string {
  const literal = value === undefined ? 'DEFAULT' : (settingNumber(value) ?? hexText(plainSwitch(value)));
  return `SET GLOBAL ${quotedName(name)} = ${literal}`;
}

/**
 * Returns statements for the init file, so that the first client already gets the settings. An error there would stop
 * the server, so it is ignored, and `LiveSettings` reports it later.
 */
export function initFileSql(variables: DatabaseSettings): string[] {
  return Object.entries(variables).map(
    (change) =>
      `BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END; EXECUTE IMMEDIATE ${hexText(setGlobalSql(change))}; END`,
  );
}

/** With `loose-`, a server still starts after an upgrade that has removed the variable. */
export function optionLines(settings: DatabaseSettings): string {
  return Object.entries(settings)
    .map(([name, value]) => `loose-${name} = ${quotedOption(settingNumber(value) ?? plainSwitch(value))}\n`)
    .join('');
}

/** An option file takes `true` and `false` for a switch, but SQL does not when they are text. */
export function plainSwitch(value: string): string {
  return value.replace(/^true$/i, 'ON').replace(/^false$/i, 'OFF');
}
