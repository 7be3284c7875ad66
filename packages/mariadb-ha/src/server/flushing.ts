/** The statements that turn a running server's flushing of commits off and on. */

/** Makes what InnoDB has committed survive a power cut. */
export const FLUSH_REDO_LOG = 'FLUSH NO_WRITE_TO_BINLOG ENGINE LOGS';

/**
 * Commits are still written, so a killed process loses none. Unbuffered, each of those writes would wait for the disk. The rare sync of the
 * binary log limits the work of a promotion.
 */
export const RELAX_FLUSHING =
  'SET GLOBAL innodb_flush_log_at_trx_commit = 2, sync_binlog = 10000, innodb_log_file_buffering = ON';

export const FLUSH_EVERY_COMMIT =
  'SET GLOBAL innodb_flush_log_at_trx_commit = 1, sync_binlog = 1, innodb_log_file_buffering = OFF';
