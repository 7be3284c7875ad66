/** The errors that the proxy gives in a server's place. They have MariaDB's codes, by which drivers decide what to do. */
import { ServerError } from './protocol/packets.ts';

/** Applications and frameworks repeat a transaction after this code, which is that of a deadlock. */
export const ROLLED_BACK = new ServerError(
  1213,
  '40001',
  'Deadlock found or the primary has changed, so the transaction was rolled back; try restarting transaction',
);

export const INTERRUPTED = new ServerError(1317, '70100', 'Query execution was interrupted');

export function noPrimary(waited: number, problem: string): ServerError {
  const seconds = Math.round(waited / 100) / 10;
  return new ServerError(
    1047,
    '08S01',
    `The database has had no primary for ${seconds} s: ${problem}. See: holdfast status`,
  );
}

export function tooManyWaiting(count: number): ServerError {
  return new ServerError(
    1040,
    '08004',
    `Too many connections: ${count} already wait for the database's primary. See: holdfast status`,
  );
}

export function unknownThread(id: number): ServerError {
  return new ServerError(1094, 'HY000', `Unknown thread id: ${id}`);
}

export function notOwner(id: number): ServerError {
  return new ServerError(1095, 'HY000', `You are not owner of thread ${id}`);
}
