/** Applies the migrations of all databases. Files are applied side by side, and commands in turn, because they share one process. */
import { availableParallelism } from 'node:os';
import pLimit from 'p-limit';
import { defined } from '@holdfast/base';
import {
  combinedContracts,
  combinedMigrations,
  contractOf,
  isContractDue,
  type MigrationsObservation,
} from '@holdfast/engine/platform';
import type { ShadowSettings } from '@holdfast/migrator';
import { DatabaseMigrator } from './database-migrator.ts';
import { MIGRATIONS, stopMigrationCommand, type MigrationCommandContext } from './migration-command.ts';
import type { ResolvedMigrations } from './resolve-migrations.ts';
import type { MachineResolvedApp } from '../resolve-app.ts';

type Version = Pick<MachineResolvedApp, 'migrations' | 'migrationSet' | 'contract'>;

export class MachineMigrations {
  readonly #context: MigrationCommandContext;
  readonly #create: () => DatabaseMigrator;
  readonly #byDatabase = new Map<string, DatabaseMigrator>();

  /** @param announce tells the database that `isCommandRunning` has changed */
  constructor(
    shadow: ShadowSettings,
    context: MigrationCommandContext,
    onChange: () => void,
    announce: () => Promise<void>,
  ) {
    this.#context = context;
    // Each run may start a shadow server.
    const inTurn = pLimit(availableParallelism());
    this.#create = () => new DatabaseMigrator({ shadow, inTurn }, context, onChange, announce);
  }

  /** A command is about to start, or is running. An earlier controller may have started it. */
  get isCommandRunning(): boolean {
    return this.#all.some(({ isInCommand }) => isInCommand) || this.#context.table.isRunning(MIGRATIONS);
  }

  get #all(): DatabaseMigrator[] {
    return [...this.#byDatabase.values()];
  }

  #of({ name }: ResolvedMigrations): DatabaseMigrator {
    return this.#byDatabase.getOrInsertComputed(name, this.#create);
  }

  observe(desired: Version, active: Version | undefined): MigrationsObservation {
    const sets = desired.migrations.map((one) => ({ ...one, observed: this.#of(one).observe(one) }));
    // The desired version may be activated before the next observation.
    const ofDesired = this.#contractOf(desired);
    const contract = ofDesired?.set === desired.migrationSet ? ofDesired : undefined;
    return {
      ...combinedMigrations(sets),
      ...defined({ contract: contract ?? this.#contractOf(active ?? desired) }),
    };
  }

  #contractOf({ migrations }: Version): MigrationsObservation['contract'] {
    return combinedContracts(migrations.map((one) => ({ ...one, contract: this.#of(one).contract })));
  }

  /** Allows a held set to be retried, and a command to run again. */
  retry(): void {
    for (const migrator of this.#all) migrator.retry();
  }

  /** Starts the sets that are not applied, or else the next command. The plan asks again until there is none. */
  run({ migrations }: Version, extent: 'expand' | 'everything', active: Version | undefined): void {
    if (!this.#isIdle) return;
    const due = migrations.filter((one) => this.#of(one).observe(one).state !== 'applied');
    const withFiles = due.filter(({ source }) => source !== undefined);
    for (const one of withFiles.length > 0 ? withFiles : due.slice(0, 1))
      this.#of(one).run(one, extent, contractOf(active?.contract, one));
  }

  runContract({ migrations }: Version): void {
    const next = migrations.find((one) => isContractDue(this.#of(one).contract));
    if (next !== undefined && this.#isIdle) this.#of(next).runContract(next);
  }

  get #isIdle(): boolean {
    return this.#all.every(({ isRunning }) => !isRunning);
  }

  /** Aborts a run. The server either finishes the current statement or rolls it back. */
  async close(): Promise<void> {
    await Promise.all(this.#all.map((migrator) => migrator.close()));
  }

  /** Like `close`, but also stops a command that an earlier controller started. */
  async end(): Promise<void> {
    await this.close();
    await stopMigrationCommand(this.#context.table);
  }
}
