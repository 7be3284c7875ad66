/** Counts the transactions that a former primary site has, and the archive lacks. */
import { OperationError } from '@holdfast/base';
import { counted, timeText } from '@holdfast/base/text';
import type { BackupServer, FollowRequest } from '@holdfast/mariadb-ha/backup';
import type { Archive, Entry } from '../archive/archive.ts';
import { History } from '../archive/history.ts';

/** Returns undefined if the server's binary log does not continue the entry. */
export async function writesAfter({ position }: Entry, server: BackupServer): Promise<number | undefined> {
  let request: FollowRequest = { after: position };
  let writes: number = 0;
  for (;;) {
    const read = await server.follow(request);
    if (read.kind === 'not-primary') throw new OperationError(`${server.id} is no longer the primary`);
    if (read.kind === 'broken') return undefined;
    for (const batch of read.batches) writes += batch.writes;
    if (read.isAtEnd) return writes;
    request = {
      after: read.batches.at(-1)?.position ?? request.after,
      cursor: { ...read.cursor, run: read.run },
    };
  }
}

/** Explains why a site with data of its own does not follow by itself. */
export async function describeDivergence(
  archive: Archive,
  server: BackupServer,
  writer: string,
): Promise<string> {
  const history = await History.read(archive, () => undefined);
  let own = 'data that the archive may lack';
  for (const { last } of await history.segments()) {
    const entry = last.site?.released === undefined ? last : await history.atOrBefore(last.number - 1);
    if (entry?.writer !== writer) continue;
    const writes = await writesAfter(entry, server);
    if (writes !== undefined)
      own = `${counted(writes, 'transaction')} after ${timeText(archive.clock.shown(entry.time))} that the archive lacks`;
    break;
  }
  return `this is no longer the primary site, and has ${own}. To read its data: holdfast database shell. To set that aside and follow: holdfast site follow`;
}
