/** A restore asks the controller to stop services through a file, which counts for as long as that restore's process lives. */
import { readIfThere, writeJson } from '@holdfast/base/files';
import { identify, isAlive, type ProcessIdentity } from '@holdfast/base/processes';
import type { StateFolder } from '../state/state-folder.ts';
import { backupFiles } from './backup-files.ts';

interface StopRequest {
  readonly by: ProcessIdentity;
  readonly services: readonly string[];
}

export function requestStop(state: StateFolder, services: readonly string[]): Promise<void> {
  return writeJson(backupFiles(state).stopped, { by: identify(process.pid), services });
}

export async function stoppedServices(state: StateFolder): Promise<readonly string[] | undefined> {
  const text = await readIfThere(backupFiles(state).stopped);
  const request = text === undefined ? undefined : (JSON.parse(text) as StopRequest);
  return request !== undefined && isAlive(request.by) ? request.services : undefined;
}
