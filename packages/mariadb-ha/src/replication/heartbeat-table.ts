/** The table to which a primary writes its heartbeats. */

/** The table that holds the heartbeat rows. */
export const HEARTBEAT_TABLE = 'holdfast_heartbeat.beat';

/** Each heartbeat inserts a new row, because an update would wait for the row lock of an unacknowledged heartbeat. */
export const BEAT = `INSERT INTO ${HEARTBEAT_TABLE} () VALUES ()`;
