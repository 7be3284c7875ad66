/**
 * The journal of owner table deltas since the last full write, one on each line. Writes are not synced, because the
 * tables only matter to processes on this machine, which all die with it. A power cut may therefore lose the last lines
 * or leave a partial one, which is ignored. An existing journal is only read, and the first new table starts a new one.
 */
import { appendFile } from 'node:fs/promises';
import { parseJson } from '@holdfast/base';
import { readIfThere, removeFile } from '@holdfast/base/files';
import { fromWireTable, isReplicated, toWireTable, type ReplicatedTable } from '@holdfast/router/handoff';
import type { OwnerTable, TableChange } from '@holdfast/router/tables';
import { applyChanges } from '@holdfast/sessions/protocol';

/** Replaying this many deltas takes less than a second, and an occasional full write is cheap. */
const MOST_TABLES = 256;

type Why = Pick<TableChange, 'at' | 'reason'>;

export class TableJournal {
  readonly #path: string;
  /** The number of deltas that may still be appended. */
  #room = 0;

  constructor(path: string) {
    this.#path = path;
  }

  /** Returns the tables that follow the fully written table `whole`. */
  async read(whole: OwnerTable): Promise<(Why & { readonly table: ReplicatedTable })[]> {
    const found: (Why & { readonly table: ReplicatedTable })[] = [];
    if (!isReplicated(whole)) return found;
    let known = toWireTable(whole);
    for (const line of ((await readIfThere(this.#path)) ?? '').split('\n')) {
      const entry = parse(line);
      if (entry === undefined) break;
      const { at, reason, table } = entry;
      const next = applyChanges(known, table);
      // Lines older than the full table remain if a controller died right after writing it.
      if (next === undefined) continue;
      found.push({ at, reason, table: fromWireTable(next) });
      known = next;
    }
    return found;
  }

  /**
   * Appends a delta. Returns false if the table must be written in full instead.
   * @param changes the delta's JSON, as it is sent to the instances
   */
  async add(changes: string, why: Why): Promise<boolean> {
    if (this.#room === 0) return false;
    const line = `${JSON.stringify(why).slice(0, -1)},"table":${changes}}\n`;
    const room = this.#room - 1;
    // If the append fails, it may leave a partial line, after which nothing more may be appended.
    this.#room = 0;
    await appendFile(this.#path, line, { mode: 0o600 });
    this.#room = room;
    return true;
  }

  /** Starts a new journal after a full write. */
  async begin(): Promise<void> {
    await removeFile(this.#path);
    this.#room = MOST_TABLES;
  }
}

/** Returns undefined for the empty last line and for a partial one. */
function parse(line: string): (Why & { readonly table: unknown }) | undefined {
  return parseJson(line) as (Why & { readonly table: unknown }) | undefined;
}
