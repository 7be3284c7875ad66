/** Injects faults into a real member's volume, or into the lease. */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { open, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { isAlive, type ProcessIdentity } from '@holdfast/base/processes';
import { begin } from './by-topology.ts';
import { ReplicatedDatabase } from './replicated.ts';
import { until } from '@holdfast/testing/command';

export const VOLUME_FAULTS = ['empty', 'older', 'foreign', 'corrupt', 'corrupt table'] as const;
export type VolumeFault = (typeof VOLUME_FAULTS)[number];

const PAGE = 16_384;

/** Kills the agents and their servers at once, does the work, and starts them again. */
export async function whileDown(
  database: ReplicatedDatabase,
  ids: readonly string[],
  work: () => Promise<unknown>,
): Promise<void> {
  const members = database.members.filter(({ id }) => ids.includes(id));
  const agents = members.map(({ id }) => database.agents.get(id));
  // Otherwise `keepStarting` would start them during the work.
  for (const { id } of members) database.agents.delete(id);
  for (const agent of agents) agent?.kill('SIGKILL');
  await Promise.all(agents.map(async (agent) => agent?.ended));
  await until('the servers have stopped', () =>
    members.every(({ identity }) => !isAlive(JSON.parse(readFileSync(identity, 'utf8')) as ProcessIdentity)),
  );
  await work();
  for (const { id } of members) database.start(id);
}

/** The folder `of` must not be in use. It is a member's id, or `lease`. */
export function takeSnapshot(database: ReplicatedDatabase, of: string): Promise<void> {
  return replace(join(database.folder, `${of}-older`), join(database.folder, of));
}

/** Keeps a volume and the lease of another installation for the fault `foreign`. */
export async function prepareForeign(database: ReplicatedDatabase): Promise<void> {
  await using other = await ReplicatedDatabase.create(
    2,
    database.topology === 'galera' ? { isGalera: true } : {},
  );
  await begin(other);
  const agents = [...other.agents.values()];
  for (const agent of agents) agent.kill('SIGTERM');
  await Promise.all(agents.map(({ ended }) => ended));
  await replace(join(database.folder, 'foreign'), join(other.folder, 'db-1'));
  await replace(join(database.folder, 'foreign-lease'), join(other.folder, 'lease'));
}

/** The member must be down, unless the volume is only emptied. */
export async function spoilVolume(
  database: ReplicatedDatabase,
  id: string,
  fault: VolumeFault,
): Promise<void> {
  const folder = join(database.folder, id);
  const data = join(folder, 'data');
  switch (fault) {
    case 'empty':
      return rm(folder, { recursive: true, maxRetries: 5 });
    case 'older':
      return replace(folder, `${folder}-older`);
    case 'foreign':
      return replace(folder, join(database.folder, 'foreign'));
    case 'corrupt':
      for (const name of ['ibdata1', 'ib_logfile0']) await overwrite(join(data, name), 0, 64 * PAGE);
      return;
    case 'corrupt table':
      // The pages after these belong to the table's rows.
      return overwrite(join(data, 'app', 'written.ibd'), 3 * PAGE, Infinity);
  }
}

export async function spoilLease(
  database: ReplicatedDatabase,
  fault: Exclude<VolumeFault, 'corrupt table'>,
): Promise<void> {
  const folder = join(database.folder, 'lease');
  // Running members keep writing into the folder, so it stays and only its files change.
  const files = (await readdir(folder))
    .filter((name) => /^\d+$/.test(name))
    .map((name) => join(folder, name));
  if (fault === 'corrupt') for (const file of files) await overwrite(file, 0, 20).catch(() => undefined);
  else await Promise.all(files.map((file) => rm(file, { force: true })));
  if (fault === 'older') await copy(`${folder}-older/.`, folder);
  if (fault === 'foreign') await copy(join(database.folder, 'foreign-lease/.'), folder);
}

/** Resolves when every member has what the primary has now, so that the next volume may fail. */
export async function redundant(database: ReplicatedDatabase): Promise<void> {
  let reached: number | undefined;
  await until(
    () => `every member has caught up: ${database.logs()}`,
    async () => {
      const { state, standby, epoch } = await database.lease();
      const states = await Promise.all(database.members.map(({ id }) => database.stateOf(id)));
      const primary = states.find((one) => one?.role === 'primary');
      if (state !== 'active' || standby === null || primary === undefined) return false;
      const least = (reached ??= numberOf(primary.gtid));
      return states.every(
        (one) =>
          (one === primary || one?.applies === true) &&
          one?.data?.epoch === epoch &&
          one.data.damage === undefined &&
          numberOf(one.gtid) >= least,
      );
    },
  );
}

/** The last part of a GTID and of a Galera position. */
function numberOf(position = ''): number {
  return Number(/\d*$/.exec(position)?.[0]);
}

async function overwrite(path: string, from: number, length: number): Promise<void> {
  const bytes = randomBytes(Math.min(length, (await stat(path)).size - from));
  await using file = await open(path, 'r+');
  await file.write(bytes, 0, bytes.length, from);
}

async function replace(folder: string, by: string): Promise<void> {
  await rm(folder, { recursive: true, force: true });
  await copy(by, folder);
  for (const name of await readdir(folder))
    if (name.startsWith('data.')) await rm(join(folder, name), { recursive: true });
}

async function copy(from: string, to: string): Promise<void> {
  await promisify(execFile)('cp', ['-a', '--sparse=always', from, to]);
}
