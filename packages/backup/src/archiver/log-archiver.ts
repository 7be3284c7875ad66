/** Copies the database's transactions into the archive, from the entry at which it was opened. */
import { messageOf, OperationError, sleep, type Log } from '@holdfast/base';
import { noteStreamed } from '@holdfast/base/files';
import { megabytes } from '@holdfast/base/text';
import { EventReader, type LogOffset } from '@holdfast/mariadb-ha/backup';
import { unlessDamaged, type Archive, type Entry } from '../archive/archive.ts';
import { pointSchema, restoreName, type EntryHeader } from '../archive/format.ts';
import { changeClaim, newToken, TOKEN_LIFE, type ClaimStore } from '../archive/writer-claim.ts';
import {
  LogFollower,
  OtherHistory,
  type Followed,
  type FollowedBatch,
  type FollowerDependencies,
} from './log-follower.ts';
import { dueAfter, IDLE_INTERVAL, isIdle, logStart, nextEntry, SITE_INTERVAL } from './next-entry.ts';

export interface ArchiverDependencies extends Pick<FollowerDependencies, 'servers' | 'gap' | 'verdict'> {
  readonly archive: Archive;
  /** The id of this installation. */
  readonly writer: string;
  readonly claim: ClaimStore;
  readonly interval?: number | undefined;
  readonly site?: WriterSite | undefined;
  readonly log: Log;
}

/** What connects the writer to its site, if the application has several. */
export interface WriterSite {
  note(): EntryHeader['site'];
  /** Gets each stored entry, or undefined if its number was taken. */
  onAppend(entry: Entry | undefined): void;
}

/** All values are in ms. */
const TIMING = { busyPoll: 100, idlePoll: 250, send: 50, retry: 1_000, token: 2_000 } as const;
/** While the store is away, this much waits in memory, and the rest in the server's binary log. */
const MAX_PENDING_BYTES = 8 * 1024 ** 2;

/** What is pending can no longer be written, so the archive has to be opened again. */
export class Superseded extends OperationError {}

export class LogArchiver {
  readonly #deps: ArchiverDependencies;
  readonly #pending: Followed[] = [];
  readonly #problems: { read?: string | undefined; write?: string | undefined } = {};
  /** An entry whose request has failed is sent again unchanged, because it may have been stored. */
  #unsent: ReturnType<typeof nextEntry>;
  #sentAt = 0;
  #hasWritten = false;
  #requestedUntil = 0;
  #awaitedUntil = 0;
  #onPolled: (() => void) | undefined;
  #token: string | undefined;
  #tokenAt = -Infinity;
  #storing: string | undefined;
  /** How often in a row an entry could not be written. */
  failedWrites = 0;
  /** Why this database is not archived until the user acts. */
  refusal: string | undefined;
  readonly follower: LogFollower;
  head: Entry | undefined;
  /** The object that the next entry names as the application's state. */
  state: string | undefined;
  /** What the next entry says about the volumes. It never makes an entry due. */
  volumes: Entry['volumes'];

  constructor(deps: ArchiverDependencies, head: Entry | undefined) {
    this.#deps = deps;
    this.head = head;
    this.volumes = head?.volumes;
    const restoredPoint: FollowerDependencies['restoredPoint'] = (restore) =>
      deps.archive.note(restoreName(restore), pointSchema).catch(unlessDamaged);
    this.follower = new LogFollower({ ...deps, clock: deps.archive.clock, restoredPoint }, head);
  }

  /** A server that is being scanned responds, whatever the last poll has found. */
  get problem(): string | undefined {
    const { progress, scanFailure } = this.follower;
    return this.#problems.write ?? (progress === undefined ? this.#problems.read : scanFailure);
  }

  /** Describes the work on a large transaction or a long log. */
  get progress(): string | undefined {
    return this.#storing ?? this.follower.progress;
  }

  /**
   * Returns a value that changes while the archive gets closer to `time`. Later writes and repeated attempts do not count, so that
   * a wait for it ends.
   */
  progressTowards(time: number): string | undefined {
    const { head, problem, progress } = this;
    return problem === undefined && (head?.time ?? 0) < time ? `${head?.number} ${progress}` : undefined;
  }

  /** The archive has every write of the application before this time. */
  get archivedUntil(): number {
    const isCurrent = isIdle(this.#pending) && this.#problems.write === undefined;
    return Math.max(this.head?.time ?? 0, isCurrent ? this.follower.completeUntil : 0);
  }

  /** Has an entry written as soon as everything up to `time` has been read, even if the application is idle. */
  flush(time: number): void {
    this.#requestedUntil = Math.max(this.#requestedUntil, time);
  }

  /** Has the writes up to `time` stored without waiting for `backup.interval`. Unlike `flush`, it adds no entry to an idle log. */
  hurry(time: number): void {
    this.#awaitedUntil = Math.max(this.#awaitedUntil, time);
  }

  /**
   * Runs until the signal is aborted.
   * @throws when the archive has to be opened again
   */
  async run(signal: AbortSignal): Promise<void> {
    const over = new AbortController();
    const either = AbortSignal.any([signal, over.signal]);
    await Promise.all([this.#keepReading(either), this.#keepWriting(either).finally(() => over.abort())]);
  }

  async #keepReading(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const held = this.#pending.reduce((sum, item) => sum + (item.kind === 'batch' ? item.size : 0), 0);
      await sleep(held < MAX_PENDING_BYTES ? await this.#read() : TIMING.send, signal);
    }
  }

  /** @returns the pause before the next poll */
  async #read(): Promise<number> {
    try {
      const { found, isAtEnd } = await this.follower.poll();
      this.#pending.push(...found);
      this.#problems.read = undefined;
      this.refusal = undefined;
      if (!isAtEnd) return 0;
      return isIdle(found) && this.#deps.archive.clock.now() - this.#sentAt > TIMING.retry
        ? TIMING.idlePoll
        : TIMING.busyPoll;
    } catch (error) {
      this.#problems.read = messageOf(error);
      if (!(error instanceof OtherHistory)) return TIMING.idlePoll;
      if (this.refusal === undefined)
        await changeClaim(this.#deps.claim, () => ({ diverged: this.head?.digest })).catch(() => undefined);
      this.refusal = error.message;
      return TIMING.retry;
    } finally {
      this.#onPolled?.();
    }
  }

  async #keepWriting(signal: AbortSignal): Promise<void> {
    while (!signal.aborted)
      try {
        if (this.#isDue()) await this.#write();
        else await this.#untilMaybeDue(signal);
      } catch (error) {
        if (error instanceof Superseded) throw error;
        this.#problems.write = messageOf(error);
        this.failedWrites += 1;
        await sleep(TIMING.retry, signal);
      }
  }

  /** While the application is idle, only a poll can make an entry due. */
  async #untilMaybeDue(signal: AbortSignal): Promise<void> {
    if (!isIdle(this.#pending)) return sleep(TIMING.send, signal);
    const { promise, resolve } = Promise.withResolvers<void>();
    const wake = (): void => resolve();
    this.#onPolled = wake;
    signal.addEventListener('abort', wake);
    await promise;
    signal.removeEventListener('abort', wake);
  }

  /** Neither a new state nor a write that somebody waits for is held back for `backup.interval`. */
  get #interval(): number | undefined {
    const { time = 0, state } = this.head ?? {};
    const isAwaited = time < Math.max(this.#requestedUntil, this.#awaitedUntil);
    return isAwaited || (this.state ?? state) !== state ? undefined : this.#deps.interval;
  }

  /** With several sites, entries also show that this one is alive, and that it is still the primary one. */
  get #idleInterval(): number {
    return this.#deps.site === undefined ? IDLE_INTERVAL : SITE_INTERVAL;
  }

  #isDue(): boolean {
    const { head, follower } = this;
    const waited = this.#deps.archive.clock.now() - this.#sentAt;
    if (this.#unsent !== undefined) return true;
    if (!isIdle(this.#pending)) return waited >= dueAfter(this.#pending, this.#interval);
    if (head === undefined || follower.completeUntil <= head.time) return false;
    const isRequested = head.time < this.#requestedUntil && follower.completeUntil >= this.#requestedUntil;
    return isRequested || waited >= this.#idleInterval || (this.state ?? head.state) !== head.state;
  }

  /** A full disk or a silent API server must not stop the archive, so the last token then stays in use. */
  async #renewToken(): Promise<void> {
    const { archive, claim } = this.#deps;
    if (archive.clock.now() - this.#tokenAt < TOKEN_LIFE) return;
    this.#tokenAt = archive.clock.now();
    const stored = new AbortController();
    void newToken(claim, this.head)
      .then((token) => (this.#token = token))
      .catch(() => undefined)
      .finally(() => stored.abort());
    await sleep(TIMING.token, stored.signal);
  }

  async #nextEntry(): Promise<NonNullable<ReturnType<typeof nextEntry>>> {
    const { archive, writer } = this.#deps;
    await this.#renewToken();
    const { head, state, follower } = this;
    const next = nextEntry({
      head,
      pending: this.#pending,
      completeUntil: follower.completeUntil,
      writer,
      token: this.#token ?? (head?.writer === writer ? head.token : undefined),
      clock: archive.clock.record(),
      state,
      volumes: this.volumes,
      site: this.#deps.site?.note(),
    });
    if (next === undefined)
      throw new OperationError(
        "the archive's first entry cannot be written before the binary log's position is known",
      );
    return this.#hasWritten ? next : { ...next, header: { ...next.header, opens: true } };
  }

  async #write(): Promise<void> {
    const { archive, log } = this.#deps;
    this.#unsent ??= await this.#nextEntry();
    const { header, items } = this.#unsent;
    const startedAt = archive.clock.now();
    const entry = await archive
      .append(
        header,
        logOf(items, (text) => (this.#storing = text)),
      )
      .finally(() => (this.#storing = undefined));
    this.#deps.site?.onAppend(entry);
    if (entry === undefined) throw new Superseded('another process has written to the archive');
    if (entry.from !== undefined) log('follows the restored database');
    else if (entry.gap !== undefined)
      log(`the archive has a gap, which a new base backup ends: ${entry.gap}`, 'warn');
    this.#pending.splice(0, items.length);
    this.failedWrites = 0;
    this.#hasWritten = true;
    // A backlog is written without pauses.
    const hasBacklog = (this.#pending[0]?.time ?? Infinity) < startedAt;
    this.head = entry;
    this.#unsent = undefined;
    this.#sentAt = hasBacklog ? 0 : startedAt;
    this.#problems.write = undefined;
  }
}

async function* logOf(
  items: readonly Followed[],
  progress: (text: string) => void,
): AsyncGenerator<Buffer, void> {
  for (const [index, item] of items.entries()) {
    if (item.kind !== 'batch') continue;
    if (index === 0) yield logStart(item);
    if (typeof item.content === 'string') yield Buffer.from(item.content, 'base64');
    else yield* largeTransaction(item, progress);
  }
}

/** The file may have been purged, truncated or replaced since it was scanned, so the transaction is checked again. */
async function* largeTransaction(
  item: FollowedBatch,
  progress: (text: string) => void,
): AsyncGenerator<Buffer, void> {
  const { server, content, size, beforeRestore, position } = item;
  const reader = new EventReader();
  const over = new AbortController();
  let isSame = false;
  let read = 0;
  try {
    const request = { ...(content as LogOffset), size, beforeRestore };
    for await (const chunk of (await server.readEvents(request, over.signal)) as AsyncIterable<Buffer>) {
      const last = reader.push(chunk).at(-1);
      isSame = last?.isLast === true && last.transaction?.fingerprint() === position.print;
      noteStreamed(chunk);
      read += chunk.length;
      progress(`storing a large transaction (${megabytes(read)} of ${megabytes(size)})`);
      yield chunk;
    }
  } catch (cause) {
    throw new Superseded(`a large transaction could not be read from ${server.id}`, { cause });
  } finally {
    over.abort();
  }
  if (!isSame) throw new Superseded(`the binary log of ${server.id} has changed`);
}
