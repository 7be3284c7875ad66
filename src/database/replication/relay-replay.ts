/**
 * Applies what a replica had received when its server ended. START SLAVE would delete it, though the replica has acknowledged
 * it (MDEV-4698).
 */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { messageOf, OperationError } from '../../app/failure.ts';
import type { Account } from '../accounts.ts';
import { serverPaths } from '../single-server.ts';
import type { ServerSession } from './server-session.ts';
import { startTool, withLogin, type ToolPlace } from './tool.ts';

/** A relay log whose end was cut off has no more than that. */
const HARMLESS = /never reached expected/;
const TIMEOUT = 300_000;
/** The rows of one statement arrive as one packet of base64, so the replay needs MariaDB's largest packet; bytes. */
const LARGEST_PACKET = 1_073_741_824;

export interface ReplayPlace extends ToolPlace {
  /** The server's own folder. */
  readonly folder: string;
  readonly socketPath: string;
  readonly admin: Account;
}

/** @throws OperationError when not all of it could be applied */
export async function replayRelayLog(server: ServerSession, place: ReplayPlace): Promise<void> {
  const { data } = serverPaths(place.folder);
  const logs = (await readdir(data)).filter((name) => /^relay\.\d+$/.test(name)).sort();
  if (logs.length === 0) return;
  const applied = await server.text('@@GLOBAL.gtid_slave_pos');
  const packet = Number(await server.text('@@GLOBAL.max_allowed_packet'));
  await server.rows('SET GLOBAL max_allowed_packet = ?', [LARGEST_PACKET]);
  try {
    await withLogin(place, place.admin, place.socketPath, async (login) => {
      const signal = AbortSignal.timeout(TIMEOUT);
      const from = applied === '' ? [] : [`--start-position=${applied}`];
      const files = logs.map((name) => join(data, name));
      const reader = startTool(
        ['mariadb-binlog', '--no-defaults', '--force-read', ...from, ...files],
        place,
        signal,
      );
      const client = startTool(
        ['mariadb', `--defaults-file=${login}`, '--skip-ssl', `--max-allowed-packet=${LARGEST_PACKET}`],
        place,
        signal,
      );
      const { stdout } = reader.child;
      const { stdin } = client.child;
      if (stdout === null || stdin === null) throw new OperationError('no way to the server');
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

/** mariadb-binlog also fails when the logs have nothing behind what is applied, and then says only that. */
function unlessApplied(error: unknown): string {
  if (
    /^mariadb-binlog failed: ERROR: Binary logs never reached expected GTID state of [\d-]+$/.test(
      messageOf(error),
    )
  )
    return '';
  throw error;
}
