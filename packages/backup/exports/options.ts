/** What a backup can be asked to do, and where it is stored. The parser imports it, so it stays free of heavy code. */
export { RUN_ID, type BackupPolicy, type NamedVolume, type StoreSettings } from '../src/options.ts';
export { KEY_SEED_BYTES, SETTINGS_VARIABLE, settingsAt, type BackupSettings } from '../src/settings.ts';
export { BUCKET_URLS, isBucket, LOCATION_PATTERN, vendorOf } from '../src/store/location.ts';
export { cloudVariables, CONNECTION_VARIABLES, credentialKeys } from '../src/store/store-variables.ts';
