/** The time between the end of an instance's `stop` period and SIGKILL, in ms. It lets the last requests finish. */
export const KILL_MARGIN_MS = 5_000;
