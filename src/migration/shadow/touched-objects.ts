/**
 * Finds what a statement may have changed in the shadow's schema, from the server's command counters and the database's
 * files. Every table, sequence and view is defined in `name.frm`, a table's triggers in `name.TRG`, and any change
 * rewrites the file. If that is inconclusive, the whole schema must be read.
 */

import { closeSync, openSync, readdirSync, readSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { errorCode } from '../../base/errors.ts';
import type { TouchedObjects } from '../schema/fingerprint.ts';

/** Commands that change only file-based definitions. */
const tableCommands = new Set([
  'alter_table',
  'create_index',
  'create_sequence',
  'create_table',
  'create_trigger',
  'create_view',
  'drop_index',
  'drop_sequence',
  'drop_table',
  'drop_trigger',
  'drop_view',
  'rename_table',
  'truncate',
]);
const routineCommands = new Set([
  'alter_function',
  'alter_procedure',
  'create_procedure',
  'create_spfunction',
  'drop_function',
  'drop_procedure',
]);

/** File timestamps have a resolution of up to 10 ms, so a file this new may change without appearing to. */
const youngMs = 25;

/** A snapshot of the metadata of a database's files. */
export interface Stamps {
  readonly takenAt: number;
  /** The metadata by file name. */
  readonly files: ReadonlyMap<string, { readonly stamp: string; readonly changedAt: number }>;
}

/** Reads the metadata of the files in a database's folder. It is synchronous because it takes only microseconds. */
export function readStamps(folder: string): Stamps {
  const takenAt = Date.now();
  const files = new Map<string, { stamp: string; changedAt: number }>();
  for (const name of readdirSync(folder)) {
    if (!/^[^#].*\.(?:frm|TRG)$/.test(name)) continue;
    const { ino, size, mtimeMs } = statSync(join(folder, name));
    files.set(name, { stamp: `${ino} ${size} ${mtimeMs}`, changedAt: mtimeMs });
  }
  return { takenAt, files };
}

/** Returns what `commands` changed between two snapshots, or undefined if that cannot be determined. */
export function touchedBy(
  folder: string,
  commands: readonly string[],
  { before, after }: { before: Stamps; after: Stamps },
): TouchedObjects | undefined {
  if (!commands.every((name) => tableCommands.has(name) || routineCommands.has(name))) return undefined;
  const files = changedFiles(before, after);
  // The server encodes special characters in file names with @, and some engines keep the definition in their own
  // files.
  const isElsewhere =
    !files.some((name) => looksOther(name, before, after)) &&
    commands.some((name) => tableCommands.has(name));
  if (isElsewhere || files.some((name) => name.includes('@'))) return undefined;
  const names = [...new Set(files.map((name) => name.slice(0, name.lastIndexOf('.'))))];
  const views = names.filter((name) => isView(folder, name));
  return {
    names,
    views,
    tables: names.filter((name) => after.files.has(`${name}.frm`) && !views.includes(name)),
    triggered: names.filter((name) => after.files.has(`${name}.TRG`)),
    routines: commands.some((name) => routineCommands.has(name)),
  };
}

function changedFiles(before: Stamps, after: Stamps): string[] {
  const names = new Set([...before.files.keys(), ...after.files.keys()]);
  return [...names].filter((name) => {
    const now = after.files.get(name);
    const isYoung = now !== undefined && now.changedAt > before.takenAt - youngMs;
    return isYoung || looksOther(name, before, after);
  });
}

function looksOther(name: string, before: Stamps, after: Stamps): boolean {
  return after.files.get(name)?.stamp !== before.files.get(name)?.stamp;
}

const viewMark = 'TYPE=VIEW';

/** A view's definition file is text, and a table's is binary. */
function isView(folder: string, name: string): boolean {
  try {
    const file = openSync(join(folder, `${name}.frm`), 'r');
    try {
      const begin = Buffer.alloc(viewMark.length);
      readSync(file, begin);
      return begin.toString('latin1') === viewMark;
    } finally {
      closeSync(file);
    }
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return false;
    throw error;
  }
}
