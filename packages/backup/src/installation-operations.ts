/** The operations that are about an installation's key and secrets, and not about its data. */
import { UserError } from '@holdfast/base';
import type { ApplicationState, CommandEnd } from './archive/application-state.ts';
import { DamagedArchive, type Archive } from './archive/archive.ts';
import { identityOf } from './archive/keys.ts';
import { currentHistory, type FromArchive } from './current-history.ts';
import { findState, type StateQuery } from './find-state.ts';
import { openArchive } from './installation.ts';
import type { Work } from './restore/work.ts';

export interface MigrationFacts {
  /** The segment of the archive's last entry. */
  readonly segment: number;
  readonly migrated: CommandEnd | undefined;
}

export const INSTALLATION_OPERATIONS = {
  async key(_: object, { installation }: Work): Promise<string> {
    const seed = await installation.seed();
    if (seed === undefined)
      throw new UserError(
        'this installation has no backup key yet; start it with holdfast up on a machine, or holdfast deploy on a cluster',
      );
    return identityOf(seed);
  },

  /**
   * Returns the secrets and the spec, or null if no key opens them. Its former keys include the installation's present ones, so
   * that an installation which adopts it can still open everything.
   */
  async state(request: FromArchive & StateQuery, work: Work): Promise<ApplicationState | null> {
    const { installation, warn, signal } = work;
    const { archive, head } = await currentHistory(request, work);
    const names: string[] = [];
    for await (const name of archive.store.list('state')) names.push(name);
    const keyless = { ...installation, seed: () => Promise.resolve(undefined), formerSeeds: async () => [] };
    const archives = new Map<readonly string[] | undefined, Promise<Archive>>();
    const read = async (name: string, identities?: readonly string[]): Promise<ApplicationState> => {
      signal.throwIfAborted();
      if (identities !== undefined && !archives.has(identities))
        archives.set(identities, openArchive(keyless, { ...request.source, identities }));
      return ((await archives.get(identities)) ?? archive).readState(name);
    };
    const fitting = request.entry === undefined ? undefined : await stateAt(archive, request.entry);
    const state = await findState({ names, fitting, last: head.state, read, warn }, request);
    if (state === null) return null;
    const own = [await installation.seed(), ...((await installation.formerSeeds?.()) ?? [])];
    const seeds = [...new Set([...(state.formerKeys ?? []), ...own])].filter((seed) => seed !== undefined);
    return { ...state, formerKeys: seeds.filter((seed) => seed !== state.key) };
  },

  /** Returns what tells, beside a plan, whether a restore undoes a migration. */
  async migrations(request: FromArchive, work: Work): Promise<MigrationFacts> {
    const { head } = await currentHistory(request, work);
    return { segment: head.segment, migrated: (await work.installation.readState()).migrated };
  },
};

/** The restore itself reports a damaged entry, if it needs that one. */
async function stateAt(archive: Archive, entry: number): Promise<string | undefined> {
  try {
    return (await archive.header(entry)).state;
  } catch (error) {
    if (error instanceof DamagedArchive) return undefined;
    throw error;
  }
}
