/**
 * Grows the database's volumes up to `database.maxStorage`. All get the same size, because every server holds the same data, and so
 * does the backup pod's scratch volume during a restore. It is upkeep, so that it works while a release or the database is stuck. Pure.
 */
import { quantity, versionOf } from '@holdfast/kube';
import type { App } from '@holdfast/spec';
import { databaseServers } from '../objects/names.ts';
import { possibleChange, databaseClaim } from '../observe/claim-change.ts';
import type { ClusterUpkeepStep } from '../upkeep.ts';
import type { Storage } from '../volumes/volume-problems.ts';

/** Clouds limit how often a disk may grow, so the steps are large. They round to whole GiB too. */
const FACTOR = 1.5;
const GIB = 1024 ** 3;

/**
 * The new size follows from that of the file system, and not from the claim. So a report from before the last expansion, or one that
 * is repeated while the expansion is pending, asks for nothing more.
 * @param filling the sizes of the file systems that are filling up, in bytes
 */
export function growthSteps(
  app: App | undefined,
  { claims, classes }: Storage,
  filling: readonly number[],
): ClusterUpkeepStep[] {
  const desired = databaseClaim(app?.database);
  if (app === undefined || desired?.most === undefined) return [];
  const names = databaseServers(app).map(({ claim }) => claim);
  const ofServers = claims.filter(({ metadata }) => names.includes(metadata.name));
  const scratch = claims.filter(
    ({ metadata: { name, labels } }) =>
      labels?.['app.kubernetes.io/name'] === 'backup' && name.endsWith('-scratch'),
  );
  const sizes = [
    ...ofServers.map(({ spec }) => quantity(spec?.resources?.requests?.storage) ?? 0),
    ...filling.map((size) => Math.ceil((size * FACTOR) / GIB) * GIB),
  ];
  const size = Math.min(Math.max(0, ...sizes), desired.most);
  if (size <= desired.size) return [];
  return [...ofServers, ...scratch].flatMap((claim): ClusterUpkeepStep | [] => {
    const change = possibleChange({ ...desired, size, storageClass: undefined }, claim, classes);
    if (change === undefined || claim.metadata.deletionTimestamp !== undefined) return [];
    const patch = { ...change.patch, metadata: versionOf(claim) };
    return { kind: 'patch', part: 'volumes', object: 'PersistentVolumeClaim', ref: claim.metadata, patch };
  });
}
