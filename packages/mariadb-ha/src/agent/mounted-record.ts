/**
 * The record of a single server in a pod. The controller writes it to a ConfigMap, so the mounted file can lag by a few
 * minutes.
 */
import { join } from 'node:path';
import { writeJson } from '@holdfast/base/files';
import { readStampFile } from '../server/data-stamp.ts';
import type { RecordStore } from '../server/data-guard.ts';
import { advanced } from '../server/data-record.ts';
import type { AgentSettings } from './agent-settings.ts';

/**
 * The agent keeps its own copy to cover that lag while the pod lives. The scratch folder is not on the volume and
 * survives a container restart.
 */
export function mountedRecord({ recordFile, scratchFolder }: AgentSettings): RecordStore {
  if (recordFile === undefined) return { read: async () => undefined, write: async () => undefined };
  const own = join(scratchFolder, 'record.json');
  return {
    read: async () => advanced(await readStampFile(recordFile), await readStampFile(own)),
    write: (record) => writeJson(own, record),
  };
}
