/** How much the ledger takes; docs/ledger.md names these. */

export const MOST_LOG_CHARACTERS = 64;
/** A name is part of URLs, of files and of what is signed; the tables check the same. */
export const LOG_NAME = /^[a-z0-9][a-z0-9._-]*$/;

/** The checkpoints of so many logs fit into a ConfigMap of 1 MiB, whatever the names of the logs and the application. */
export const MOST_LOGS_ON_A_CLUSTER = 2_000;

export const MOST_KEY_CHARACTERS = 190;

/** What a TEXT column holds. */
export const MOST_PAYLOAD_BYTES = 65_535;

/** Entries of one request, and bytes of its body. */
export const MOST_IN_REQUEST = 1_000;
export const MOST_REQUEST_BYTES = 8 * 2 ** 20;

/** Payloads of one batch: even in the longest encoding they fit into what a server takes at once, 16 MiB. */
export const MOST_IN_BATCH_CHARACTERS = 2_000_000;

/** What waits to be numbered in one sequencer: entries, and characters of their payloads. */
export const MOST_QUEUED = 20_000;
export const MOST_QUEUED_CHARACTERS = 64 * 2 ** 20;
