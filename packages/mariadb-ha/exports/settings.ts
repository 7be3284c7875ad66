/** What a platform publishes to running servers: settings, and the hold on scheduled events. */
export { accessIn, settingsWithPolicy } from '../src/accounts/account-limits.ts';
export {
  EVENT_HOLD_FILE,
  eventHoldFile,
  eventHoldOf,
  mustConfirm,
  readEventHold,
} from '../src/events/event-hold.ts';
export { restartSettings } from '../src/settings/restart-settings.ts';
export {
  parseSettings,
  readSettings,
  SETTINGS_FILE,
  settingsDigest,
  settingsFileBeside,
  settingsText,
} from '../src/settings/settings-file.ts';
