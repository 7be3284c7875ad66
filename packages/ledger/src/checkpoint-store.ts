/**
 * The store for each log's last checkpoint, outside the database: a folder on a machine, or a ConfigMap on Kubernetes.
 */
import { OperationError } from '@holdfast/base';

/** A change of one log's checkpoint. Undefined means that there is none. */
export interface CheckpointChange {
  readonly log: string;
  readonly before: string | undefined;
  readonly after: string | undefined;
}

export interface CheckpointStore {
  /** How often the checkpoints of growing logs are saved. */
  readonly saveEveryMs: number;
  /** The minimum time between two saves, however often clients request new checkpoints. */
  readonly saveGapMs: number;
  /** The number of logs that the store has room for. */
  readonly mostLogs: number;
  /** Returns the signed notes by log. */
  load(): Promise<ReadonlyMap<string, string>>;
  /** Compare-and-swap: changes nothing and returns false unless every `before` is what is stored. */
  replace(changes: readonly CheckpointChange[]): Promise<boolean>;
  /** Publishes why the ledger has halted, or clears that, on platforms that cannot ask the process itself. */
  reportHalt?(problem: string | undefined): Promise<void>;
  /** Describes where a log's checkpoint is stored, for messages. */
  placeOf(log: string): string;
}

/** Leaves exactly these checkpoints in the store. No ledger may be running. */
export async function replaceAll(
  store: CheckpointStore,
  notes: Readonly<Record<string, string>>,
): Promise<void> {
  const own = await store.load();
  const next = new Map(Object.entries(notes));
  const changes = [...new Set([...own.keys(), ...next.keys()])].map((log) => ({
    log,
    before: own.get(log),
    after: next.get(log),
  }));
  if (changes.length > 0 && !(await store.replace(changes)))
    throw new OperationError("the ledger's checkpoints have changed while they were being replaced");
}
