/** Keeps migrations and instances from a new database until a client has imported `database.initialData`. */
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { writeFileSafely } from '@holdfast/base/files';
import { addsInitialData, type MigrationsObservation } from '@holdfast/engine/platform';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import { AWAITS_INITIAL_DATA } from '@holdfast/mariadb/tables';
import type { App } from '@holdfast/spec';
import { initialDataOf } from '@holdfast/spec/parse';
import { hasHadData } from '../backup/database-traces.ts';
import type { StateFolder } from '../state/state-folder.ts';

/** Call it before a server starts, after which the database no longer looks new. */
export async function beginInitialDataHold(app: App, state: StateFolder): Promise<void> {
  if (isNew(app, state)) await writeFileSafely(state.initialDataHold, '');
}

/** Call it before the settings that create an added database are published, after which that no longer looks new. */
export async function holdAddedDatabase(
  app: App,
  published: DatabaseSettings,
  state: StateFolder,
): Promise<void> {
  if (addsInitialData(app, published)) await writeFileSafely(state.initialDataHold, '');
}

export function endInitialDataHold(state: StateFolder): Promise<void> {
  return rm(state.initialDataHold, { force: true });
}

/** Returns what takes the place of the migrations' own state while the hold stands. */
export function observeInitialDataHold(app: App, state: StateFolder): MigrationsObservation | undefined {
  if (!isNew(app, state) && !existsSync(state.initialDataHold)) return undefined;
  return { state: 'running', applied: 0, pending: 0, progress: AWAITS_INITIAL_DATA };
}

function isNew(app: App, state: StateFolder): boolean {
  return initialDataOf(app).length > 0 && !hasHadData(state);
}
