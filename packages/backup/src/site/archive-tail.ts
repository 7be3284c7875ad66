/** Keeps track of an archive's last entry with few requests, while another site writes it. */
import { type Entry, unlessDamaged, type Archive } from '../archive/archive.ts';
import { entryName, numberIn } from '../archive/format.ts';

/** A listing finds the entries behind a missing one. It costs more than a lookup, so it is made only after this many ms. */
const LISTING_INTERVAL = 10_000;
const MOST_LOOKUPS = 4;

export class ArchiveTail {
  readonly archive: Archive;
  /** The last intact entry, and the last number that is taken. */
  head: Entry;
  last: number;
  #listedAt = -Infinity;

  constructor(archive: Archive, head: Entry) {
    this.archive = archive;
    this.head = head;
    this.last = head.number;
  }

  async refresh(): Promise<Entry> {
    const { store, clock } = this.archive;
    let last = this.last;
    let lookups = 0;
    for (; lookups < MOST_LOOKUPS && (await store.has(entryName(last + 1))); lookups += 1) last += 1;
    if (lookups === MOST_LOOKUPS || clock.uptime - this.#listedAt > LISTING_INTERVAL) {
      await this.archive.app();
      for await (const name of store.list('log', entryName(last))) last = numberIn(name) || last;
      this.#listedAt = clock.uptime;
    }
    const head = last > this.head.number ? await this.archive.header(last).catch(unlessDamaged) : undefined;
    if (head !== undefined && head.number > this.head.number) this.head = head;
    this.last = Math.max(this.last, last);
    return this.head;
  }
}
