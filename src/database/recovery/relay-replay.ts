/**
 * Applies the relay log that a replica had when its server exited. START SLAVE would delete it, although the replica
 * has acknowledged those writes (MDEV-4698).
 */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { messageOf, OperationError } from '../../base/errors.ts';
import { readRange } from '../../base/files.ts';
import type { Account } from '../accounts.ts';
import { serverPaths } from '../server/server-config.ts';
import type { ServerSession } from '../server/server-session.ts';
import { startTool, withLogin, type ToolEnvironment } from '../server/tools.ts';

/** This warning only means that the relay log ends early, and there is nothing more to apply. */
const HARMLESS = /never reached expected/;
const TIMEOUT = 300_000;
/**
 * MariaDB's largest packet, in bytes. The replay needs it because the rows of one statement arrive as one base64
 * packet.
 */
const LARGEST_PACKET = 1_073_741_824;

export interface RelayReplayOptions extends ToolEnvironment {
  /** The server's own folder. */
  readonly folder: string;
  readonly socketPath: string;
  readonly admin: Account;
}

/** Returns the paths of a server's relay logs, oldest first. A primary has none. */
export async function relayLogs(folder: string): Promise<string[]> {
  const { data } = serverPaths(folder);
  const names = (await readdir(data).catch(() => [])).filter((name) => /^relay\.\d+$/.test(name));
  return names.sort().map((name) => join(data, name));
}

/** A log begins with 4 magic bytes. Each event has a header of 19 bytes, with its type at offset 4 and its length at offset 9. */
const [MAGIC, HEADER, TYPE_AT, LENGTH_AT] = [4, 19, 4, 9];
/** Stop, rotate, format description, heartbeat, checkpoint and GTID list events belong to no transaction. */
const PREAMBLE = new Set([3, 4, 15, 27, 161, 163]);
const [XID, GTID] = [16, 162];

/** Returns whether a relay log begins in the middle of a transaction, as it does after a reconnect during one. Pure. */
export function continuesStatement(head: Buffer): boolean {
  for (
    let at = MAGIC;
    at + HEADER <= head.length;
    at += Math.max(HEADER, head.readUInt32LE(at + LENGTH_AT))
  ) {
    const type = head.readUInt8(at + TYPE_AT);
    if (!PREAMBLE.has(type)) return type !== GTID && type !== XID;
  }
  return false;
}

/** @throws OperationError if the relay log could not be applied completely */
export async function replayRelayLog(server: ServerSession, options: RelayReplayOptions): Promise<void> {
  const files = await relayLogs(options.folder);
  if (files.length === 0) return;
  for (const file of files.slice(1))
    if (continuesStatement(await readRange(file, 0, 16_384)))
      throw new OperationError(
        'a transaction is split over two relay logs, and mariadb-binlog would drop a part of it',
      );
  const applied = await server.text('@@GLOBAL.gtid_slave_pos');
  const packet = Number(await server.text('@@GLOBAL.max_allowed_packet'));
  await server.rows('SET GLOBAL max_allowed_packet = ?', [LARGEST_PACKET]);
  try {
    await withLogin(options, options.admin, options.socketPath, async (login) => {
      const signal = AbortSignal.timeout(TIMEOUT);
      const from = applied === '' ? [] : [`--start-position=${applied}`];
      const reader = startTool(
        ['mariadb-binlog', '--no-defaults', '--force-read', ...from, ...files],
        options,
        signal,
      );
      const client = startTool(
        ['mariadb', `--defaults-file=${login}`, '--skip-ssl', `--max-allowed-packet=${LARGEST_PACKET}`],
        options,
        signal,
      );
      const { stdout } = reader.child;
      const { stdin } = client.child;
      if (stdout === null || stdin === null)
        throw new OperationError('the relay log could not be piped to the server');
      const [, said, answered] = await Promise.all([
        pipeline(stdout, stdin),
        reader.done.catch(unlessApplied),
        client.done,
      ]);
      const wrong = `${said}\n${answered}`
        .split('\n')
        .filter((line) => line.trim() !== '' && !HARMLESS.test(line));
      if (wrong.length > 0) throw new OperationError(wrong.join('; '));
    });
  } finally {
    await server.rows('SET GLOBAL max_allowed_packet = ?', [packet]);
    // What was applied before a failure must not be requested again. A fresh clone has no binary log yet.
    if (![applied, ''].includes(await server.text('@@GLOBAL.gtid_binlog_pos')))
      await server.run('SET GLOBAL gtid_slave_pos = @@GLOBAL.gtid_binlog_pos');
  }
}

/** Ignores the failure that mariadb-binlog reports when the logs contain nothing after the applied position. */
function unlessApplied(error: unknown): string {
  if (
    /^mariadb-binlog failed: ERROR: Binary logs never reached expected GTID state of [\d-]+$/.test(
      messageOf(error),
    )
  )
    return '';
  throw error;
}
