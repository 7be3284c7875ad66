/** Finds out whether a location has a backup that a new, empty database would stand beside. It needs no key, and only reads. */
import { messageOf, type Environment } from '@holdfast/base';
import { Archive } from './archive/archive.ts';
import type { ArchiveFinding } from './messages.ts';
import type { BackupSettings } from './settings.ts';
import { openStore } from './store/open-store.ts';

/** @param env has the store's credentials */
export async function inspectArchive(settings: BackupSettings, env: Environment): Promise<ArchiveFinding> {
  try {
    const store = await openStore(settings, env);
    for await (const name of store.list('base')) {
      if (!name.endsWith('.json')) continue;
      // The backups of another application are not this one's data, and the backup process reports them.
      const app = await new Archive(store, { identities: [], recipients: [] }).app().catch(() => undefined);
      return { state: (app ?? settings.app) === settings.app ? 'backup' : 'empty' };
    }
    return { state: 'empty' };
  } catch (error) {
    return { state: 'unknown', problem: messageOf(error) };
  }
}
