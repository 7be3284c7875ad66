/** Notices generated secrets that have disappeared from a state folder, before `up` generates them again. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { listed, timeText } from '@holdfast/base/text';
import { generatedNames } from '@holdfast/client/backup';
import { backupFiles } from '../platform/backup/backup-files.ts';
import { hasData } from '../platform/backup/database-traces.ts';
import { keyFiles } from '../platform/backup/key-files.ts';
import { fileStateStore } from '../platform/state/file-state-store.ts';
import type { StateFolder } from '../platform/state/state-folder.ts';

/** It is only a warning, because deleting a value is also the way to get a new one. */
export async function lostSecretsWarning(state: StateFolder): Promise<string | undefined> {
  const { active } = await fileStateStore(state)
    .load()
    .catch(() => ({ active: undefined }));
  if (active?.backup === undefined || !hasData(state) || existsSync(backupFiles(state).original))
    return undefined;
  const lost = generatedNames(active).filter(
    (name) => !existsSync(join(state.generated, name.replace('.', '/'))),
  );
  const hasKey = existsSync(keyFiles(state).seed);
  const all = hasKey ? lost : [...lost, 'the backup key'];
  if (all.length === 0) return undefined;
  return (
    `warning: ${listed(all)} ${all.length === 1 ? 'is' : 'are'} missing in ${state.generated}, and will be generated again. ` +
    `To get back what was there: holdfast restore --secrets ${hasKey ? `--to ${timeText(Date.now())}` : '--key FILE'}`
  );
}
