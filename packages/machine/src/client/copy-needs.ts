/** Finds what the folder of a staging copy lacks. It changes nothing. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { listed, shellWord } from '@holdfast/base/text';
import { inputsOf, lackOfSecrets, missingSecrets, type Lack } from '@holdfast/client/backup';
import { locateApp, type App } from '@holdfast/spec';
import { loadApp } from '@holdfast/spec/parse';
import { stateFolder } from '../platform/state/state-folder.ts';
import { secretsIn } from './secrets.ts';

/**
 * A folder without the application is taken to get the original's file.
 * @param into the folder as the user has named it
 */
export async function lacksOfCopy(into: string, cwd: string, original: App): Promise<(Lack | undefined)[]> {
  const place = resolve(cwd, into);
  const exists = await locateApp(place, '/').then(
    () => true,
    () => false,
  );
  const { app, folder } = exists ? await loadApp(place, '/') : { app: original, folder: place };
  const secrets = secretsIn(stateFolder(folder));
  const files = exists ? inputsOf(app, 'file').filter((path) => !existsSync(resolve(folder, path))) : [];
  return [
    exists
      ? undefined
      : {
          text: "It needs a copy of the application's files, without .holdfast, such as:",
          commands: [`git worktree add ${shellWord(into)}`],
        },
    lackOfSecrets(await missingSecrets(secrets, app), ` --app ${shellWord(into)}`),
    files.length === 0
      ? undefined
      : { text: `Its services read ${listed(files)}, which ${into} lacks. Write its own.` },
  ];
}
