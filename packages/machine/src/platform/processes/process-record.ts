/**
 * The record of a process, stored in its own file so that the next controller can adopt it. It is written before the
 * process starts, so no process exists without a record. Until the pid is recorded, the process can be found by the tag
 * (`mark`) in its environment.
 */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { OperationError } from '@holdfast/base';
import { readIfThere, removeFile, writeJson } from '@holdfast/base/files';

/** The ids of the built-in components. Further database servers are called `database-2` and so on. */
export const DATABASE = 'database';
export const ROUTER = 'router';
export const LEDGER = 'ledger';
export const BACKUP = 'backup';
/** The proxy that gives services stable addresses. */
export const SERVICE_PROXY = 'service-proxy';
/** The proxy in front of a database with several servers. */
export const DATABASE_PROXY = 'database-proxy';
/** The proxy that keeps the services' database connections open. */
export const SQL_PROXY = 'sql-proxy';

/** Returns whether the id is that of a database server. No service can have such a name. */
export function isDatabaseServer(id: string): boolean {
  return /^database(-\d+)?$/.test(id);
}

const recordSchema = z.object({
  /** `login-2`, `database` or `router`. */
  id: z.string(),
  /** A tag that is unique to this start. The process and all its children carry it in their environment. */
  mark: z.string(),
  identity: z.object({ pid: z.number(), startTicks: z.number(), bootId: z.string() }).optional(),
  service: z.string().optional(),
  ordinal: z.number().optional(),
  template: z.string().optional(),
  /** The role of a database server. It defaults to primary. */
  role: z.enum(['primary', 'replica']).optional(),
  /** The structure hash of a running router. */
  structure: z.string().optional(),
  host: z.string(),
  port: z.number(),
  /** A router's HTTPS port. */
  tlsPort: z.number().optional(),
  /** The second port: an instance's handoff port, a database agent's port, or the database proxy's read port. */
  sessionPort: z.number().optional(),
  /** The database proxy's port that always leads to the primary. */
  primaryPort: z.number().optional(),
  /** An instance's further ports, or the ports that the service proxy holds. */
  namedPorts: z.record(z.string(), z.number()).optional(),
  /** Set for an instance that the router does not know, although it has a port. */
  isTcp: z.boolean().optional(),
  /** The signal that asks an instance to exit, if it is not SIGTERM. */
  stopSignal: z.custom<NodeJS.Signals>().optional(),
  /** The `stop` time of an instance's service, in ms, which is needed after the file has lost that service. */
  stopWithin: z.number().optional(),
  /** A Galera server's ports for group communication and for incremental state transfer (IST). */
  groupPorts: z.array(z.number()).optional(),
  /** Where the output of this run begins in its log, or that of the first run that failed in a row, in bytes. */
  outputFrom: z.number().optional(),
  startedAt: z.number(),
  readyAt: z.number().optional(),
  leavingSince: z.number().optional(),
  leaveBy: z.number().optional(),
  stoppingSince: z.number().optional(),
  /** When it was sent SIGTERM, which is after it was removed from the router. */
  signalledAt: z.number().optional(),
  stopReason: z.string().optional(),
  /** Whether it is being stopped because it failed. */
  failed: z.boolean().optional(),
  exitedAt: z.number().optional(),
  /** A description of how it exited. */
  exit: z.string().optional(),
  /** How the previous run exited. */
  lastExit: z.string().optional(),
  failures: z.number(),
});

export type ProcessRecord = z.infer<typeof recordSchema>;

/**
 * Reads all records in a folder.
 * @throws OperationError for an unreadable record
 */
export async function readRecords(folder: string): Promise<ProcessRecord[]> {
  const names = (await readdir(folder)).filter((name) => name.endsWith('.json'));
  const records = await Promise.all(names.map(async (name) => parseRecord(join(folder, name))));
  return records.filter((record) => record !== undefined);
}

export async function writeRecord(folder: string, record: ProcessRecord): Promise<void> {
  await writeJson(recordFile(folder, record.id), record);
}

export async function removeRecord(folder: string, id: string): Promise<void> {
  await removeFile(recordFile(folder, id));
}

/** Returns undefined for a record that the controller has removed since the folder was listed. */
async function parseRecord(path: string): Promise<ProcessRecord | undefined> {
  try {
    const text = await readIfThere(path);
    return text === undefined ? undefined : recordSchema.parse(JSON.parse(text));
  } catch (error) {
    throw new OperationError(`${path} is not a process record; remove it once its process has exited`, {
      cause: error,
    });
  }
}

function recordFile(folder: string, id: string): string {
  return join(folder, `${id}.json`);
}
