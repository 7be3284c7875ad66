/** Compares a replica site's database with a restore of the primary site's last base backup and log. */
import { OperationError } from '@holdfast/base';
import { printable } from '@holdfast/base/text';
import { openScratch, restoreAside, type RestoredServer, type Scratch } from '../restore/restore-aside.ts';
import { History, endOf } from '../archive/history.ts';
import type { Work } from '../restore/work.ts';
import { downloadDigest, linesOf } from '../verify/fetch-digest.ts';
import { requirePrimary } from '../restore/swap.ts';
import { parsePosition, isAt, type Position } from './position.ts';
import { compareRestore } from '../verify/compare-restore.ts';
import type { ReplicaSite } from './replica-site.ts';
import { join } from 'node:path';
import type { SiteComparison } from './requests.ts';
import { positionOn } from './site-database.ts';

/** A scratch server with the data that the replica site should have. */
export interface ReplicaCopy extends RestoredServer {
  readonly scratch: Scratch;
  readonly position: Position;
}

/**
 * The site follows again as soon as its database has been read.
 * @param ifEqual may change the restored data
 */
export async function compareReplica(
  site: ReplicaSite,
  work: Work,
  ifEqual?: (copy: ReplicaCopy) => Promise<void>,
): Promise<SiteComparison> {
  const { archive } = site.tail;
  await using scratch = await openScratch(work);
  const file = join(scratch.scratch, 'digest');
  const position = await site.withRows(async () => {
    const { server } = await requirePrimary(work);
    const found = parsePosition((await positionOn(server.site, work)).position);
    if (found === undefined)
      throw new OperationError('this site has no data of the archive yet. See: holdfast site status');
    await downloadDigest(server, file, work);
    return found;
  });
  const history = await History.read(archive, () => undefined);
  const isWhole = isAt(endOf(await archive.header(position.entry)), position);
  const routes = await history.routes({ ...position, entry: position.entry + (isWhole ? 0 : 1) });
  const use = async (server: RestoredServer): Promise<SiteComparison> => {
    const { rows, findings } = await compareRestore(server.session, linesOf({ file }), work);
    const differences = findings.map(({ object, detail }) => printable(`the ${object} ${detail}`));
    if (differences.length > 0) site.rows.obstacle = { reason: 'its data differs from a restore', after: 0 };
    else await ifEqual?.({ ...server, scratch, position });
    return { time: archive.clock.shown(position.time), rows, differences };
  };
  return await restoreAside(archive, { routes, scratch, use }, work);
}
