/** Makes checkpoints and proofs for clients. Each proof is checked before it is sent, so a changed database is noticed here. */
import { sleep } from '@holdfast/base';
import { parseCheckpoint } from '../checkpoint.ts';
import type { ConsistencyProof, InclusionProof } from '../client/proofs.ts';
import { LogChanged } from '../divergence.ts';
import { entryLeaf } from '../entry.ts';
import type { LogGuard } from '../guard.ts';
import { rootWithin } from '../log-comparison.ts';
import { receiptOf, type LogReader } from '../log-reader.ts';
import { isIncluded } from '../merkle/check-proof.ts';
import type { GrowingTree } from '../merkle/growing-tree.ts';
import type { ProofMaker } from '../merkle/proofs.ts';
import { retryLater, noSuchLog, HttpError } from './response.ts';

const COMMIT_SEEN_WITHIN_MS = 1_000;
const POLL_MS = 2;

/** The first `size` entries of a log, as one request sees them. */
export interface LogView {
  readonly log: string;
  readonly size: number;
  readonly tree: GrowingTree;
  readonly proofs: ProofMaker;
}

export class Prover {
  readonly #reader: LogReader;
  readonly #guard: LogGuard;

  constructor(reader: LogReader, guard: LogGuard) {
    this.#reader = reader;
    this.#guard = guard;
  }

  /**
   * @param requested the size, by default that of the whole log
   * @throws HttpError
   */
  async view(log: string, requested?: number): Promise<LogView> {
    const committed = (await this.#reader.head(log))?.size ?? 0;
    const tree = this.#guard.treeOf(log);
    // A client may have read entries whose commit the sequencer has not seen yet, or that it did not write.
    if (committed > tree.size && (requested ?? Infinity) > tree.size)
      return this.#viewSoon(log, committed, requested);
    return this.#viewOf(log, requested);
  }

  /**
   * `verify` reads only up to a checkpoint's size, so rows beyond the head are detected here.
   * @throws HttpError, LogChanged
   */
  async checkedCheckpoint(view: LogView): Promise<string> {
    if (await this.#reader.endsAtHead(view.log)) return this.#checkpoint(view);
    throw new LogChanged(
      `the entries of the log ${view.log} do not end where its head says: the log was changed`,
    );
  }

  async #checkpoint({ log, size }: LogView): Promise<string> {
    const note = await this.#guard.sign(log, size, this.#reader);
    if (note !== undefined) return note;
    throw new HttpError(
      422,
      `the log ${log} has no checkpoints: it was started after the limit of ${this.#guard.mostLogs} logs was reached`,
    );
  }

  /** @throws HttpError, LogChanged */
  async inclusion(view: LogView, seq = view.size): Promise<InclusionProof> {
    const { log, size, proofs } = view;
    if (seq < 1 || seq > size)
      throw new HttpError(404, `the log ${log} has no entry ${seq} among its first ${size}`);
    const [[entry], path, checkpoint] = await Promise.all([
      this.#reader.entries(log, seq, 1),
      proofs.inclusion(seq - 1, size),
      this.#checkpoint(view),
    ]);
    const { root } = parseCheckpoint(checkpoint);
    if (entry === undefined || !isIncluded({ leaf: entryLeaf(entry), index: seq - 1, size, root, path }))
      throw new LogChanged(`the database can't prove entry ${seq} of the log ${log}: the log was changed`);
    return { receipt: receiptOf(log, entry), path: path.map(encoded), checkpoint };
  }

  /** @throws HttpError, LogChanged */
  async consistency(view: LogView, earlier = 0): Promise<ConsistencyProof> {
    const { log, size, tree, proofs } = view;
    if (earlier > size)
      throw new HttpError(404, `the log ${log} has no ${earlier} entries among its first ${size}`);
    const [path, checkpoint, root] = await Promise.all([
      proofs.consistency(earlier, size),
      this.#checkpoint(view),
      rootWithin(tree, earlier, proofs),
    ]);
    if (root === undefined)
      throw new LogChanged(`the first ${earlier} entries of the log ${log} are not those that it had`);
    return { path: path.map(encoded), checkpoint };
  }

  async #viewSoon(log: string, committed: number, requested: number | undefined): Promise<LogView> {
    for (let waited = 0; waited < COMMIT_SEEN_WITHIN_MS; waited += POLL_MS) {
      await sleep(POLL_MS);
      if (this.#guard.treeOf(log).size >= committed) return this.#viewOf(log, requested);
    }
    void this.#guard.requestCheck();
    throw retryLater(503, `the log ${log} is being compared with its checkpoint; try again`);
  }

  #viewOf(log: string, requested: number | undefined): LogView {
    const tree = this.#guard.treeOf(log);
    const size = requested ?? tree.size;
    if (tree.size === 0) throw noSuchLog(log);
    if (size > tree.size)
      throw new HttpError(404, `the log ${log} has ${tree.size} entries so far, not ${size}`);
    return { log, size, tree, proofs: this.#reader.proofs(log, tree) };
  }
}

function encoded(hash: Buffer): string {
  return hash.toString('base64');
}
