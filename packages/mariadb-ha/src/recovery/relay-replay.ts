/**
 * Applies the relay log that a replica had when its server exited. START SLAVE would delete it, although the replica
 * has acknowledged those writes (MDEV-4698).
 */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { messageOf, OperationError, withSilenceLimit } from '@holdfast/base';
import type { ServerSession } from '@holdfast/mariadb';
import type { Account } from '@holdfast/mariadb/accounts';
import { sequenceOf } from '../replication/gtid.ts';
import { appliedPosition } from '../replication/replication-sql.ts';
import { serverPaths } from '../server/server-config.ts';
import { relayStart } from './relay-start.ts';
import { TORN_END, unlessTorn } from './torn-log.ts';
import { startTool, withLogin, type ToolEnvironment } from '../programs/tools.ts';

/** This warning only means that the relay log ends early, and there is nothing more to apply. */
const HARMLESS = /never reached expected/;
/** How long the server may neither take statements nor use its disk. */
const SILENCE_MS = 300_000;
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
  /** Returns a number that changes while the server works, because a single statement may take hours. */
  readonly activity: () => number;
}

/** Returns the paths of a server's relay logs, oldest first. A primary has none. */
export async function relayLogs(folder: string): Promise<string[]> {
  const { data } = serverPaths(folder);
  const names = (await readdir(data).catch(() => [])).filter((name) => /^relay\.\d+$/.test(name));
  return names.sort().map((name) => join(data, name));
}

/**
 * A torn last transaction was not acknowledged, unless the host has crashed, which the caller checks.
 * @throws OperationError if the relay log could not be applied completely
 */
export async function replayRelayLog(server: ServerSession, options: RelayReplayOptions): Promise<void> {
  const logs = await relayLogs(options.folder);
  if (logs.length === 0) return;
  const applied = await server.text('@@GLOBAL.gtid_slave_pos');
  const { files, offset, last } = await relayStart(logs, sequenceOf(applied));
  const packet = Number(await server.text('@@GLOBAL.max_allowed_packet'));
  await server.rows('SET GLOBAL max_allowed_packet = ?', [LARGEST_PACKET]);
  const apply = (signal: AbortSignal, progress: () => void): Promise<void> =>
    withLogin(options, options.admin, options.socketPath, async (login) => {
      const from = applied === '' ? [] : [`--start-position=${applied}`];
      const reader = startTool(
        ['mariadb-binlog', '--no-defaults', `--offset=${offset}`, ...from, ...files],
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
        pipeline(stdout.on('data', progress), stdin),
        reader.done.catch(unlessApplied).catch(unlessTorn),
        client.done,
      ]);
      const wrong = `${said}\n${answered}`
        .split('\n')
        .filter((line) => line.trim() !== '' && !HARMLESS.test(line) && !TORN_END.test(line));
      if (wrong.length > 0) throw new OperationError(wrong.join('; '));
    });
  try {
    await withSilenceLimit(SILENCE_MS, apply, options.activity);
    if (sequenceOf(await appliedPosition(server)) < last - 1)
      throw new OperationError('a relay log is torn, and later ones follow it');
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
