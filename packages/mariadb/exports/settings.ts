/** Checks, stores and applies the user's server settings. */
export { checkSettings, type SettingsCheck } from '../src/settings/check-settings.ts';
export { globalVariables, MAX_CONNECTIONS, SQL_MODE } from '../src/settings/default-settings.ts';
export { givenSettingsFile, LiveSettings } from '../src/settings/live-settings.ts';
export { queryLogFiles, QueryLogs } from '../src/settings/query-logs.ts';
export { dynamicSettings, restartSettings } from '../src/settings/restart-settings.ts';
export type { Query } from '../src/settings/set-variables.ts';
export { initFileSql, optionLines } from '../src/settings/setting-syntax.ts';
export {
  parseSettings,
  readSettings,
  SETTINGS_FILE,
  settingsDigest,
  settingsFileBeside,
  settingsSchema,
  settingsText,
} from '../src/settings/settings-file.ts';
