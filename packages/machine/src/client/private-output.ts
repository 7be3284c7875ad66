/** Keeps what a command writes from being served by the application, if that has ever run on this machine. */
import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { UserError } from '@holdfast/base';
import type { Target } from '@holdfast/client';
import { partialPath } from '@holdfast/client/database';
import { locateApp } from '@holdfast/spec';
import { workingFolder } from '../platform/instances/working-folder.ts';
import { hideFromRouter } from '../platform/routing/private-files.ts';
import { fileStateStore } from '../platform/state/file-state-store.ts';
import { stateFolder } from '../platform/state/state-folder.ts';

export interface Output {
  readonly kind: 'dump' | 'folder';
  readonly path: string;
}

/**
 * The router refuses a dump by its name. A folder's name, or one without an extension, may well be that of a page.
 * @throws UserError if such a name is inside a folder that a service runs in
 */
export async function keepPrivate({ app, cwd }: Target, { kind, path }: Output): Promise<void> {
  // Elsewhere no application has run, and the output is a cluster's.
  if (process.platform !== 'linux') return;
  const located = await locateApp(app, cwd).catch((error: unknown) => {
    // A cluster's application needs no file here.
    if (!(error instanceof UserError)) throw error;
  });
  if (located === undefined) return;
  const state = stateFolder(located.folder);
  if (!existsSync(state.routing)) return;
  if (kind === 'dump' && basename(path).includes('.'))
    return hideFromRouter(state, { kind, paths: [partialPath(path), path] });
  const { active } = await fileStateStore(state).load();
  const served = [
    located.folder,
    ...(active?.services ?? []).map((one) => workingFolder(one, located.folder)),
  ]
    .toSorted((a, b) => a.length - b.length)
    .find((folder) => path.startsWith(`${folder}/`));
  if (served !== undefined)
    throw new UserError(
      `${path} is in a folder that a service may serve to visitors. Choose a place outside it, such as ${join(dirname(served), basename(path))}`,
    );
}
