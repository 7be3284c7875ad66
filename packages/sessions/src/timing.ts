/** The protocol's durations from docs/internals/session-handoff-protocol.md, in ms. Clocks need only agree in rate, within 10 %. */

/** The serving lease: an owner may respond for this long after sending a copy that was answered. */
export const LEASE_MS = 1800;
/** A backup owner does not take over for this long after responding to a copy. */
export const PROMISE_MS = 2000;
/** An owner sends a copy at least this often. */
export const HEARTBEAT_MS = 500;
/** The longest wait of a request, a read or a write, and of a handoff for running requests. */
export const WAIT_MS = 5000;
/** The delay before a failed copy is retried. */
export const RETRY_MS = 50;
