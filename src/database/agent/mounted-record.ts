/** The record of a single server in a pod. The controller writes it, so the mounted file is behind by up to a few minutes. */
import { join } from 'node:path';
import { writeJson } from '../../base/files.ts';
import { readStampFile } from '../data-stamp.ts';
import type { RecordStore } from '../server/data-guard.ts';
import { advanced } from '../server/data-record.ts';
import type { AgentSettings } from './agent-settings.ts';

/** The agent's own copy makes up for that while the pod lives: the scratch folder is not on the volume, and outlives the container. */
export function mountedRecord({ recordFile, scratchFolder }: AgentSettings): RecordStore {
  if (recordFile === undefined) return { read: async () => undefined, write: async () => undefined };
  const own = join(scratchFolder, 'record.json');
  return {
    read: async () => advanced(await readStampFile(recordFile), await readStampFile(own)),
    write: (record) => writeJson(own, record),
  };
}
