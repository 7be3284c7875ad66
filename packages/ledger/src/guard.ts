/**
 * The only holder of the signing key. It keeps the ledger from signing two histories under one origin:
 *
 * - It trusts a log's tree only after proving that it extends the checkpoint stored outside the database. From then on
 *   the tree grows only by this process's commits.
 * - It signs a smaller size only with a consistency proof that leads to the trusted tree.
 * - It returns a signature only after storing a checkpoint at least as large, by compare-and-swap. So neither a restart
 *   nor a second process can forget what was signed.
 * - A log without a stored checkpoint gets a new origin.
 */
import type { KeyObject } from 'node:crypto';
import pLimit from 'p-limit';
import { messageOf, OperationError, sleep } from '@holdfast/base';
import type { CheckpointStore } from './checkpoint-store.ts';
import { parseCheckpoint, signCheckpoint, verifierKey, type Checkpoint } from './checkpoint.ts';
import type { Divergence } from './client/divergence.ts';
import { haltReason, LogChanged } from './divergence.ts';
import { compareLog, rootWithin, type TreeHead } from './log-comparison.ts';
import type { LogReader } from './log-reader.ts';
import { EMPTY_TREE, isSameTree, treeRoot, type GrowingTree } from './merkle/growing-tree.ts';
import { newOrigin } from './origin.ts';

/** A process's first check recomputes this many of the latest entries, across all logs. */
const RECENT = 10_000;

interface Guarded {
  tree: GrowingTree;
  /** Undefined for a log that the store has no room for. Such a log is never signed. */
  readonly origin: string | undefined;
  kept: { readonly note: string; readonly size: number } | undefined;
}

/** Another process or an operator has changed the store. The request can be sent again after the next check. */
export class CheckpointNotStored extends OperationError {}

export class LogGuard {
  readonly #store: CheckpointStore;
  readonly #app: string;
  readonly #key: KeyObject;
  #logs = new Map<string, Guarded>();
  readonly #unsaved = new Set<string>();
  #hasChecked = false;
  /** Serializes checks and saves. */
  readonly #serially = pLimit(1);
  #nextSave: Promise<void> | undefined;
  #savedAt = -Infinity;
  #nextCheck: PromiseWithResolvers<readonly Divergence[]> | undefined;

  constructor(store: CheckpointStore, app: string, key: KeyObject) {
    this.#store = store;
    this.#app = app;
    this.#key = key;
  }

  get mostLogs(): number {
    return this.#store.mostLogs;
  }

  /** Called when a check becomes due. */
  onCheckDue: (() => void) | undefined;

  get isCheckDue(): boolean {
    return this.#nextCheck !== undefined;
  }

  /** Asks the sequencer for another check. Resolves with the logs that diverge in a check that starts after this call. */
  requestCheck(): Promise<readonly Divergence[]> {
    this.#nextCheck ??= Promise.withResolvers();
    this.onCheckDue?.();
    // Most callers do not wait for the result, and the sequencer reports a check that fails.
    this.#nextCheck.promise.catch(() => undefined);
    return this.#nextCheck.promise;
  }

  /** Compares every log with its checkpoint, and trusts the database's trees if all of them pass. @throws LogChanged */
  async check(reader: LogReader): Promise<void> {
    const requested = this.#nextCheck;
    this.#nextCheck = undefined;
    // With the acknowledged entries in the store, a later process also knows which receipts are lost.
    await this.save().catch(() => undefined);
    const comparison = this.#serially(() => this.#compare(reader));
    requested?.resolve(comparison);
    const diverged = await comparison;
    const [first] = diverged;
    if (first !== undefined)
      throw new LogChanged(haltReason(first, diverged.length - 1, this.#store.placeOf(first.log)));
  }

  /** Returns a log's trusted tree, which is empty if it has no entries. */
  treeOf(log: string): GrowingTree {
    return this.#logs.get(log)?.tree ?? EMPTY_TREE;
  }

  trusts(log: string, tree: GrowingTree): boolean {
    return isSameTree(this.treeOf(log), tree);
  }

  /** Returns whether the log may be appended to, and reserves room in the store for a new one. */
  admit(log: string): boolean {
    if (this.#logs.has(log)) return true;
    if (this.#logs.size >= this.mostLogs) return false;
    this.note(log, EMPTY_TREE);
    return true;
  }

  /** Records a commit of this process. */
  note(log: string, tree: GrowingTree): void {
    const guarded = this.#logs.get(log) ?? this.#unsigned(log, this.#logs.size);
    guarded.tree = tree;
    this.#logs.set(log, guarded);
    this.#unsaved.add(log);
  }

  /** Stores the checkpoints of the logs that have grown. Callers that wait at the same time share one write. */
  save(): Promise<void> {
    this.#nextSave ??= this.#serially(async () => {
      const gap = this.#savedAt + this.#store.saveGapMs - performance.now();
      if (gap > 0 && this.#unsaved.size > 0) await sleep(gap);
      this.#nextSave = undefined;
      await this.#write();
    });
    return this.#nextSave;
  }

  /**
   * Returns undefined for a log without checkpoints.
   * @throws CheckpointNotStored
   */
  async publicKey(log: string): Promise<string | undefined> {
    const origin = await this.#originKeptUpTo(log, 1);
    return origin && verifierKey(origin, this.#key);
  }

  /** Returns the key of the stored checkpoint, for a halted ledger that trusts no tree. */
  async keptPublicKey(log: string): Promise<string | undefined> {
    const note = (await this.#store.load()).get(log);
    return note && verifierKey(parseCheckpoint(note).origin, this.#key);
  }

  /**
   * Signs the first `size` entries of a log, which must be at most those of its trusted tree.
   * @returns undefined for a log that the store has no room for
   * @throws LogChanged, CheckpointNotStored
   */
  async sign(log: string, size: number, reader: LogReader): Promise<string | undefined> {
    const tree = this.treeOf(log);
    const origin = await this.#originKeptUpTo(log, Math.max(size, 1));
    if (origin === undefined) return undefined;
    const root = await rootWithin(tree, size, reader.proofs(log, tree));
    if (root !== undefined) return signCheckpoint({ origin, size, root }, this.#key);
    throw new LogChanged(`the first ${size} entries of the log ${log} are not those that it had`);
  }

  /** Resolves with the origin of a log once a checkpoint of at least this size is stored under it. */
  async #originKeptUpTo(log: string, size: number): Promise<string | undefined> {
    const guarded = this.#logs.get(log);
    if (guarded?.origin === undefined) return undefined;
    const isKept = (): boolean => (guarded.kept?.size ?? 0) >= size;
    if (!isKept()) await this.save();
    if (isKept()) return guarded.origin;
    throw new CheckpointNotStored(`the checkpoint of the log ${log} is not stored yet; try again`);
  }

  async #write(): Promise<void> {
    const changes = [...this.#unsaved].flatMap((log) => {
      const guarded = this.#logs.get(log);
      if (guarded?.origin === undefined || guarded.tree.size === 0) return [];
      const { origin, tree, kept } = guarded;
      return [{ log, before: kept?.note, after: this.#signed(origin, tree), guarded, size: tree.size }];
    });
    this.#unsaved.clear();
    if (changes.length === 0) return;
    const isStored = await this.#store.replace(changes).catch((cause: unknown) => {
      for (const { log } of changes) this.#unsaved.add(log);
      throw new CheckpointNotStored(`the checkpoints can't be stored: ${messageOf(cause)}`, {
        cause,
      });
    });
    this.#savedAt = performance.now();
    if (isStored) for (const { guarded, after, size } of changes) guarded.kept = { note: after, size };
    else void this.requestCheck();
  }

  async #compare(reader: LogReader): Promise<Divergence[]> {
    // The store is read first, so that it can't be ahead of the heads because another process is still committing.
    const notes = await this.#store.load();
    const heads = new Map((await reader.heads()).map((head) => [head.log, head]));
    const names = new Set([...notes.keys(), ...heads.keys()]);
    const recent = this.#hasChecked ? 0 : RECENT / names.size;
    const diverged: Divergence[] = [];
    const logs = new Map<string, Guarded>();
    for (const log of names) {
      const { tree = EMPTY_TREE, time } = heads.get(log) ?? {};
      const { guarded, earlier } = this.#known(log, notes.get(log), logs.size);
      const verdict = await compareLog(log, heads.get(log), earlier, { reader, recent });
      logs.set(log, { ...guarded, tree });
      const had = earlier.at(-1)?.size ?? tree.size;
      if (verdict !== 'continues')
        diverged.push({ log, had, has: tree.size, time, isDamaged: verdict === 'damaged' });
    }
    if (diverged.length === 0) this.#adopt(logs);
    return diverged;
  }

  /** Returns what is known about a log outside the database, with its earlier states ordered by size. */
  #known(log: string, note: string | undefined, others: number): { guarded: Guarded; earlier: TreeHead[] } {
    if (note === undefined) return { guarded: this.#unsigned(log, others), earlier: [] };
    const kept = checkpointIn(note, this.#store.placeOf(log));
    const guarded = { tree: EMPTY_TREE, origin: kept.origin, kept: { note, size: kept.size } };
    // This process may have acknowledged more than it could store. That counts unless the log has a new origin by now.
    const { origin, tree } = this.#logs.get(log) ?? guarded;
    const isAhead = origin === kept.origin && tree.size > kept.size;
    return { guarded, earlier: isAhead ? [kept, { size: tree.size, root: treeRoot(tree) }] : [kept] };
  }

  #adopt(logs: Map<string, Guarded>): void {
    this.#logs = logs;
    this.#unsaved.clear();
    // A checkpoint of the right size is replaced too if a process with another key signed it, as during a restore.
    for (const [log, { tree, origin, kept }] of logs)
      if (origin !== undefined && kept?.note !== this.#signed(origin, tree)) this.#unsaved.add(log);
    this.#hasChecked = true;
  }

  #signed(origin: string, tree: GrowingTree): string {
    return signCheckpoint({ origin, size: tree.size, root: treeRoot(tree) }, this.#key);
  }

  /** @param others how many logs are known besides this one */
  #unsigned(log: string, others: number): Guarded {
    const origin = others < this.mostLogs ? newOrigin(this.#app, log) : undefined;
    return { tree: EMPTY_TREE, origin, kept: undefined };
  }
}

/** @throws LogChanged, because nothing can be proved about a log whose checkpoint is damaged */
function checkpointIn(note: string, place: string): Checkpoint {
  try {
    return parseCheckpoint(note);
  } catch (cause) {
    throw new LogChanged(
      `${place} is not a checkpoint. Put the log's last checkpoint there, or remove it to continue under a new origin`,
      { cause },
    );
  }
}
