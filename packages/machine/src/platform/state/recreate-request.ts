/**
 * Passes `up --recreate` to the controller. It is a file, because a controller that starts or is upgraded begins the release before
 * anybody could call it.
 */
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { readIfThere } from '@holdfast/base/files';
import type { StateFolder } from './state-folder.ts';

/** An `up` without the flag withdraws a request that has not taken effect. */
export async function writeRecreateRequest(
  { recreateRequest }: StateFolder,
  recreates: boolean,
): Promise<void> {
  if (recreates) await writeFile(recreateRequest, randomUUID());
  else if (existsSync(recreateRequest)) await rm(recreateRequest, { force: true });
}

/** Returns the id of the request, if there is one. */
export function readRecreateRequest({ recreateRequest }: StateFolder): Promise<string | undefined> {
  return readIfThere(recreateRequest);
}
