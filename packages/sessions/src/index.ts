/** What a service imports as `holdfast/session`. Everything else in this folder is internal. */
export {
  createSessions,
  sessionsFromEnvironment,
  type SessionHandler,
  type SessionUpgradeHandler,
  type Sessions,
  type UserSession,
} from './sessions.ts';
export { settingsFrom, type Participation, type SessionSettings } from './settings.ts';
export { SessionUnavailableError } from './unavailable.ts';
export type { SessionOptions } from './value-format.ts';
