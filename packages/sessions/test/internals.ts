/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export { HoldfastStore } from '../src/express-sessions.ts';
export { sessionsFromEnvironment, SessionUnavailableError } from '../src/index.ts';
export { encodeChanges } from '../src/protocol/table-changes.ts';
export { userKeyOf } from '../src/protocol/user-key.ts';
export { createSessions, Sessions } from '../src/sessions.ts';
export { settingsFrom } from '../src/settings.ts';
export { WAIT_MS } from '../src/timing.ts';
