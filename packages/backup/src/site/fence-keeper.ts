/** Keeps the database's servers open or closed to the application. They start closed, so this also opens each that has restarted. */
import pLimit from 'p-limit';
import { sleep } from '@holdfast/base';
import type { BackupServer } from '@holdfast/mariadb-ha/backup';
import type { Work } from '../restore/work.ts';
import { requirePrimary } from '../restore/swap.ts';
import { positionOn } from './site-database.ts';

const POLL_MS = 500;
/** How long closing waits for a server that is not the primary. */
const PATIENCE_MS = 2_000;

export class FenceKeeper {
  readonly #work: Work;
  /** Undefined leaves the servers as they are. */
  #goal: 'open' | 'closed' | undefined;
  /** The last request to each server. They are sent in order, and a server that hangs delays no other. */
  readonly #requests = new Map<string, Promise<unknown>>();
  readonly #inTurn = pLimit(1);
  /** The position is deleted, so the application may write. */
  isOpen = false;

  constructor(work: Work) {
    this.#work = work;
  }

  /** A site that has never stopped stays open until the store says otherwise, so an outage of the store is not one of the application. */
  async run(): Promise<void> {
    const { installation, signal } = this.#work;
    for (; !signal.aborted; await sleep(POLL_MS, signal)) {
      if (this.#goal === 'open' && !this.isOpen) await this.open().catch(() => undefined);
      for (const server of await installation.servers().catch(() => []))
        if (!this.#requests.has(server.id)) this.#tell(server).catch(() => undefined);
    }
  }

  /** If this fails, it is tried again in the background. */
  open(): Promise<void> {
    this.#goal = 'open';
    return this.#inTurn(async () => {
      if (this.isOpen || this.#goal !== 'open') return;
      const { server } = await requirePrimary(this.#work);
      await positionOn(server.site, this.#work, { set: null });
      this.isOpen = this.#goal === 'open';
      await this.#tell(server);
    });
  }

  /** Resolves when the primary and every other server that responds are closed. */
  close(): Promise<void> {
    this.#goal = 'closed';
    this.isOpen = false;
    return this.#inTurn(async () => {
      const all = (await this.#work.installation.servers()).map((server) => this.#tell(server));
      await Promise.race([Promise.allSettled(all), sleep(PATIENCE_MS)]);
      await this.#tell((await requirePrimary(this.#work)).server);
    });
  }

  async #tell(server: BackupServer): Promise<void> {
    const { id, site } = server;
    const request = Promise.resolve(this.#requests.get(id)).then(() =>
      site.fence({ isClosed: this.#isClosed }),
    );
    const settled = request.catch(() => undefined);
    this.#requests.set(id, settled);
    try {
      if (!(await request) && this.#goal === undefined && (await server.describe()).sequence !== undefined)
        this.#goal ??= 'open';
    } finally {
      if (this.#requests.get(id) === settled) this.#requests.delete(id);
    }
  }

  get #isClosed(): boolean | undefined {
    if (this.isOpen) return false;
    return this.#goal === 'closed' || undefined;
  }
}
