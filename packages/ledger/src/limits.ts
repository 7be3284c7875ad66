/** The ledger's limits, as documented in docs/guides/ledger.md. */

export const MAX_LOG_NAME_LENGTH = 64;
/** Log names appear in URLs, file names and signed text. The tables enforce the same pattern. */
export const LOG_NAME = /^[a-z0-9][a-z0-9._-]*$/;

/** This many checkpoints fit into a ConfigMap of 1 MiB, even with the longest names. */
export const MAX_LOGS_ON_KUBERNETES = 2_000;

export const MAX_KEY_LENGTH = 190;

/** The capacity of a TEXT column. */
export const MAX_PAYLOAD_BYTES = 65_535;

/** The limits of one request, in entries and in body bytes. */
export const MAX_ENTRIES_PER_REQUEST = 1_000;
export const MAX_REQUEST_BYTES = 8 * 2 ** 20;

/** The payload limit of one batch. Even in the longest encoding, it fits the server's 16 MiB packet limit. */
export const MAX_BATCH_CHARACTERS = 2_000_000;

/** The open streams of one process. */
export const MAX_FOLLOWERS = 10_000;

/** The limits of one sequencer's queue, in entries and in payload characters. */
export const MAX_QUEUED = 20_000;
export const MAX_QUEUED_CHARACTERS = 64 * 2 ** 20;
