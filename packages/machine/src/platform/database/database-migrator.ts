/** Runs one database's migrator in the background of the controller process, and tracks its progress. */
import type { LimitFunction } from 'p-limit';
import { UserError } from '@holdfast/base';
import type { MigrationsObservation } from '@holdfast/engine/platform';
import {
  describeProgress,
  failureText,
  isPermanentFailure,
  migrationStatus,
  runMigrations,
  type MigrationProgress,
  type MigrationReport,
  type RunOptions,
  type ShadowSettings,
} from '@holdfast/migrator';
import { appliedContract, hasContract, missingContractText } from '@holdfast/migrator/files';
import {
  runMigrationCommand,
  type MigrationCommandContext,
  type MigrationCommand,
} from './migration-command.ts';
import type { MigrationSource as Source, ResolvedMigrations } from './resolve-migrations.ts';

/** The delay before a retry when the database was unreachable, in ms. */
const RETRY_AFTER = 1_000;

/** The outcome of a failed run. `held` means that the user must intervene. */
interface Failure {
  readonly state: 'held' | 'retry';
  readonly problem: string;
  readonly retryAt?: number;
}

interface FileRuns {
  /** Configures the shadow database for dry runs. */
  readonly shadow: ShadowSettings;
  /** Limits how many databases are migrated at once. */
  readonly inTurn: LimitFunction;
}

export class DatabaseMigrator {
  readonly #files: FileRuns;
  readonly #context: MigrationCommandContext;
  readonly #onChange: () => void;
  readonly #announce: () => Promise<void>;
  readonly #end = new AbortController();
  #last: MigrationsObservation = { state: 'unknown', applied: 0, pending: 0 };
  #contract: MigrationsObservation['contract'];
  #running: Promise<void> | undefined;
  #isInCommand = false;
  /** Whether the running command started before the latest change to its program, which may add migrations. */
  #isOutdated = false;
  /** The desired `migrations.timeout`, in ms. */
  #timeout: number | undefined;

  /**
   * @param context where a migration command runs
   * @param announce tells the database that `isInCommand` has changed
   */
  constructor(
    files: FileRuns,
    context: MigrationCommandContext,
    onChange: () => void,
    announce: () => Promise<void>,
  ) {
    this.#announce = announce;
    this.#files = files;
    this.#context = context;
    this.#onChange = onChange;
  }

  /** Whether its command is about to start, or is running. */
  get isInCommand(): boolean {
    return this.#isInCommand;
  }

  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  /** The contract phase of the set that was applied last. */
  get contract(): MigrationsObservation['contract'] {
    return this.#contract;
  }

  observe({ set, source, timeout }: ResolvedMigrations): MigrationsObservation {
    this.#timeout = timeout;
    if (this.#last.set === set || this.isRunning) return this.#last;
    return { state: 'unknown', applied: 0, pending: source?.set.files.length ?? 0 };
  }

  /** Allows a held set to be retried, and a command to run again. */
  retry(): void {
    this.#isOutdated = true;
    if (this.#running !== undefined) return;
    this.#last = { state: 'unknown', applied: 0, pending: 0 };
    if (this.#contract?.state !== 'held') return;
    const { set, files } = this.#contract;
    this.#contract = { set, files, state: 'pending' };
  }

  /**
   * Starts applying the set or its expand phase, unless a run is in progress.
   * @param standing the version of the active application's last contract, which may rule out this set
   */
  run(
    { source, command }: ResolvedMigrations,
    extent: 'expand' | 'everything',
    standing: string | undefined,
  ): void {
    if (source !== undefined) this.#begin(() => this.#apply(source, extent, standing));
    else if (command !== undefined) this.#begin(() => this.#command(command));
  }

  /** Starts applying the contract migrations, unless a run is in progress. */
  runContract({ source }: ResolvedMigrations): void {
    if (source !== undefined) this.#begin(() => this.#applyContract(source));
  }

  /** Aborts a run. The server either finishes the current statement or rolls it back. */
  async close(): Promise<void> {
    this.#end.abort();
    await this.#running;
  }

  #begin(work: () => Promise<void>): void {
    this.#running ??= work().finally(() => {
      this.#running = undefined;
      this.#onChange();
    });
  }

  async #apply(source: Source, extent: 'expand' | 'everything', standing: string | undefined): Promise<void> {
    const { set } = source;
    const about = { set: set.id, applied: 0, pending: set.files.length };
    this.#last = { ...about, state: 'running' };
    const progress = (event: MigrationProgress): void => {
      // Files run in order, so all before this one are applied.
      const applied = 'file' in event ? set.files.findIndex(({ file }) => file === event.file) : -1;
      const counts = applied === -1 ? {} : { applied, pending: set.files.length - applied };
      this.#last = { ...this.#last, ...counts, progress: describeProgress(event) };
      this.#onChange();
    };
    const phase = extent === 'expand' ? { phase: extent } : { isUnused: true };
    const done = await this.#attempt(async (signal) => {
      await requireAppliedContract(source, standing, signal);
      return this.#migrate({ ...source, ...phase, progress });
    });
    if ('problem' in done) {
      this.#last = { ...about, ...(done.state === 'held' ? await this.#counts(source) : {}), ...done };
      return;
    }
    const { length } = done.later;
    this.#last = { set: set.id, state: 'applied', applied: set.files.length - length, pending: length };
    this.#contract =
      length > 0
        ? { set: set.id, state: 'pending', files: done.later }
        : { set: set.id, ...appliedContract(set.files) };
  }

  async #command(command: MigrationCommand): Promise<void> {
    const about = { set: command.id, applied: 0, pending: 0 };
    this.#isOutdated = false;
    this.#last = { ...about, state: 'running' };
    const progress = (event: MigrationProgress): void => {
      this.#last = { ...about, state: 'running', progress: describeProgress(event) };
      this.#onChange();
    };
    this.#isInCommand = true;
    const done = await this.#attempt(async (signal) => {
      await this.#announce();
      return runMigrationCommand(command, this.#context, { signal, progress, timeout: () => this.#timeout });
    });
    this.#isInCommand = false;
    // The database's upkeep makes up for a failure, which must not count against the command.
    await this.#announce().catch(() => undefined);
    if (done === undefined) this.#contract = { set: command.id, state: 'none', files: [] };
    if (this.#isOutdated) this.#last = { state: 'unknown', applied: 0, pending: 0 };
    else this.#last = { ...about, ...(done ?? { state: 'applied' }) };
  }

  async #applyContract(source: Source): Promise<void> {
    const { set } = source;
    const about = { set: set.id, files: this.#contract?.files ?? [] };
    this.#contract = { ...about, state: 'running' };
    const progress = (event: MigrationProgress): void => {
      this.#contract = { ...about, state: 'running', progress: describeProgress(event) };
      this.#onChange();
    };
    const done = await this.#attempt(() => this.#migrate({ ...source, phase: 'contract', progress }));
    if ('problem' in done) {
      this.#contract = { ...about, ...done };
      return;
    }
    this.#contract = { set: set.id, ...appliedContract(set.files) };
    if (this.#last.set === set.id) this.#last = { ...this.#last, applied: set.files.length, pending: 0 };
  }

  #migrate(run: Source & Pick<RunOptions, 'phase' | 'isUnused' | 'progress'>): Promise<MigrationReport> {
    const { shadow, inTurn } = this.#files;
    return inTurn(() => runMigrations({ ...run, signal: this.#end.signal, shadow }));
  }

  async #attempt<Report>(work: (signal: AbortSignal) => Promise<Report>): Promise<Report | Failure> {
    try {
      return await work(this.#end.signal);
    } catch (error) {
      const problem = failureText(error);
      return isPermanentFailure(error)
        ? { state: 'held', problem }
        : { state: 'retry', problem, retryAt: Date.now() + RETRY_AFTER };
    }
  }

  /** Returns the numbers of applied and pending files, if the journal can be read. */
  async #counts({ url, set }: Source): Promise<{ applied: number; pending: number } | undefined> {
    try {
      const { applied, pending } = await migrationStatus({ url, set });
      return { applied, pending };
    } catch {
      // The failure has already been reported, and the counts are optional.
      return undefined;
    }
  }
}

/**
 * Rejects a set that lacks an applied contract. Only the database can tell, because another process may have applied
 * `standing`, the active application's last contract.
 */
async function requireAppliedContract(
  { url, set }: Source,
  standing: string | undefined,
  signal: AbortSignal,
): Promise<void> {
  if (standing === undefined || hasContract(set.files, standing)) return;
  const { files } = await migrationStatus({ url, set, signal });
  const contract = files.find(({ version, applied }) => version === standing && applied > 0);
  if (contract !== undefined)
    throw new UserError(missingContractText(`V${contract.version}__${contract.name}.sql`));
}
