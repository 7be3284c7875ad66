/** Where the last checkpoint of each log is kept, outside the database: a folder on a machine, a ConfigMap on a cluster. */

/** Replaces the checkpoint of one log. Undefined stands for none. */
export interface CheckpointChange {
  readonly log: string;
  readonly before: string | undefined;
  readonly after: string | undefined;
}

export interface CheckpointStore {
  /** How often the checkpoints of growing logs are saved. */
  readonly saveEveryMs: number;
  /** The shortest time between two saves, when clients ask for new checkpoints more often than that. */
  readonly saveGapMs: number;
  /** How many logs it has room for. */
  readonly mostLogs: number;
  /** The signed notes, by log. */
  load(): Promise<ReadonlyMap<string, string>>;
  /** Compare-and-swap: changes nothing and returns false unless every `before` is what is stored. */
  replace(changes: readonly CheckpointChange[]): Promise<boolean>;
  /** Publishes why the ledger has halted, or that it has not, where the platform can't ask the process itself. */
  reportHalt?(problem: string | undefined): Promise<void>;
  /** Names the place of a log's checkpoint in a message. */
  placeOf(log: string): string;
}
