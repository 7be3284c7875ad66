/** Detects that another program is listening on one of the application's ports. */
import { portHolder } from '@holdfast/base/processes';
import { isFree } from './ports.ts';
import type { ProcessRecord } from '../processes/process-record.ts';

/** Describes the first port that is in use, without a final period. Returns undefined if all are free. */
export async function takenPort(host: string, ports: readonly number[]): Promise<string | undefined> {
  for (const port of ports) {
    if (await isFree(host, port)) continue;
    const holder = portHolder(port);
    return `port ${port} on ${host} is in use${holder === undefined ? '' : ` by ${holder}`}`;
  }
  return undefined;
}

/** Returns whether the process exited before it was ever ready, which is the symptom of a port conflict. */
export function exitedBeforeReady(record: ProcessRecord | undefined): record is ProcessRecord {
  return record?.exitedAt !== undefined && record.readyAt === undefined;
}
