/** Tells whether anything has changed in the folders of a scan, with inotify(7). That only spares scans, so any doubt ends it. */
import { readFileSync, statfsSync, watch, type FSWatcher, type Stats } from 'node:fs';
import { setImmediate } from 'node:timers/promises';

/** `blind` means that only a scan can tell. */
export type WatchState = 'quiet' | 'changed' | 'blind';

/** The types in statfs(2) of ext4, XFS, Btrfs, ZFS, F2FS and tmpfs, to which no other kernel can write. */
const LOCAL_TYPES: ReadonlySet<number> = new Set([
  0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0xf2f52010, 0x01021994,
]);
/** A watch takes about 2 kB. The limit of watches is shared with the application, which keeps most of it. */
const WATCHES = { most: 30_000, share: 0.25 } as const;

export class FolderWatch implements Disposable {
  readonly #watchers: FSWatcher[] = [];
  #limit = 0;
  #device: number | undefined;
  #state: WatchState = 'quiet';

  /** An event that the kernel has queued by now is delivered before the second turn of the event loop. */
  async state(): Promise<WatchState> {
    await setImmediate();
    await setImmediate();
    return this.#state;
  }

  /** Call this before the folder's names are read, and first for the volume itself. */
  add(folder: string): void {
    if (this.#state !== 'quiet') return;
    try {
      if (this.#watchers.length === 0) this.#limit = limitFor(folder);
      if (this.#watchers.length >= this.#limit) return this.#end('blind');
      // One event is all that it takes, so a busy volume costs nothing more, and cannot overflow the queue.
      const watcher = watch(folder, { persistent: false }, () => this.#end('changed'));
      this.#watchers.push(watcher.on('error', () => this.#end('blind')));
    } catch {
      this.#end('blind');
    }
  }

  /** A mount may be of any type, and a write through a hard link raises its event in the folder of that link. */
  inspect(stats: Stats): void {
    this.#device ??= stats.dev;
    if (stats.isDirectory() ? stats.dev !== this.#device : stats.nlink > 1) this.#end('blind');
  }

  #end(state: WatchState): void {
    if (this.#state !== 'blind') this.#state = state;
    for (const watcher of this.#watchers.splice(0)) watcher.close();
  }

  [Symbol.dispose](): void {
    this.#end('blind');
  }
}

function limitFor(folder: string): number {
  if (!LOCAL_TYPES.has(statfsSync(folder).type)) return 0;
  const limit = Number(readFileSync('/proc/sys/fs/inotify/max_user_watches', 'latin1'));
  return Math.min(WATCHES.most, WATCHES.share * limit);
}
