/**
 * The tables since one was written whole, a line each with what it changes. Nobody waits for the disk: they mean something
 * only to processes of this machine, which all end with it. So a power cut may take the last lines, or leave a part of one,
 * which counts for nothing; whoever opens a journal only reads it, and begins a new one with its first table.
 */
import { appendFile } from 'node:fs/promises';
import { copiedTable, isCopied, toldTable, type CopiedTable } from '../../routing/hand-over/copied-table.ts';
import type { OwnerTable } from '../../routing/owner-table.ts';
import type { TableChange } from '../../routing/table-history.ts';
import { applyChanges } from '../../protocol/table-changes.ts';
import { readIfThere, removeFile } from '../../base/files.ts';

/** To read so many takes less than a second; to write a table whole now and then costs hardly anything. */
const MOST_TABLES = 256;

type Why = Pick<TableChange, 'at' | 'reason'>;

export class TableJournal {
  readonly #path: string;
  /** How many tables may still be added. */
  #room = 0;

  constructor(path: string) {
    this.#path = path;
  }

  /** The tables that follow this one, which was written whole. */
  async read(whole: OwnerTable): Promise<(Why & { readonly table: CopiedTable })[]> {
    const found: (Why & { readonly table: CopiedTable })[] = [];
    if (!isCopied(whole)) return found;
    let known = toldTable(whole);
    for (const line of ((await readIfThere(this.#path)) ?? '').split('\n')) {
      const entry = parse(line);
      if (entry === undefined) break;
      const { at, reason, table } = entry;
      const next = applyChanges(known, table);
      // Lines from before the whole table are left when a controller ends just after that was written.
      if (next === undefined) continue;
      found.push({ at, reason, table: copiedTable(next) });
      known = next;
    }
    return found;
  }

  /** False when the next table is to be written whole. @param changes JSON, as instances are told them */
  async add(changes: string, why: Why): Promise<boolean> {
    if (this.#room === 0) return false;
    const line = `${JSON.stringify(why).slice(0, -1)},"table":${changes}}\n`;
    const room = this.#room - 1;
    // Behind a part of a line nothing more may be added.
    this.#room = 0;
    await appendFile(this.#path, line, { mode: 0o600 });
    this.#room = room;
    return true;
  }

  /** A table has been written whole: what was written before it is not needed any more. */
  async begin(): Promise<void> {
    await removeFile(this.#path);
    this.#room = MOST_TABLES;
  }
}

/** Undefined for the end, and for what was written in part. */
function parse(line: string): (Why & { readonly table: unknown }) | undefined {
  try {
    return JSON.parse(line) as Why & { readonly table: unknown };
  } catch {
    return undefined;
  }
}
