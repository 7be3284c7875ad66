/** The backup process on a machine. It outlives the controller, like the database that it follows. */
import { SETTINGS_VARIABLE } from '@holdfast/backup/options';
import { observedBackup } from '@holdfast/backup/status';
import { defined, shortDigest, stateAfterEnd } from '@holdfast/base';
import { readIfThere } from '@holdfast/base/files';
import { ownBuild, ownCompiledCode, ownProgram } from '@holdfast/base/processes';
import type { BackupObservation } from '@holdfast/engine/platform';
import { logFile } from '../instances/machine-instances.ts';
import { BACKUP, type ProcessRecord } from '../processes/process-record.ts';
import type { SupervisorDependencies } from '../processes/supervisor-dependencies.ts';
import { archiveAt, hideFromRouter } from '../routing/private-files.ts';
import { backupFiles } from './backup-files.ts';
import { isKeyExported } from './key-files.ts';
import type { ResolvedBackup } from './resolve-backup.ts';
import { stoppedServices } from './stopped-services.ts';

/** How long it may take to archive the last writes and exit, in ms. */
const STOP_TIMEOUT = 10_000;

/** The process holds few objects for long, and Node's default would add 50 MB. */
const SMALL_HEAP = '--max-semi-space-size=2';

export class MachineBackup {
  readonly #deps: SupervisorDependencies;

  constructor(deps: SupervisorDependencies) {
    this.#deps = deps;
  }

  /** @param prepared undefined for an application without backups */
  async observe(prepared: ResolvedBackup | undefined): Promise<BackupObservation | undefined> {
    const observed = await this.#observeProcess(prepared);
    if (observed === undefined || prepared?.settings.encrypt.length !== 0) return observed;
    return { ...observed, ...defined({ keyExported: await isKeyExported(this.#deps.state) }) };
  }

  async #observeProcess(prepared: ResolvedBackup | undefined): Promise<BackupObservation | undefined> {
    const { table, state } = this.#deps;
    const record = table.get(BACKUP);
    if (prepared === undefined) return record && { state: 'stopping', to: '', due: 'stop' };
    const { to } = prepared.settings;
    if (record?.template !== this.#revisionHash(prepared)) return { state: 'starting', to, due: 'start' };
    const { startedAt, exitedAt, identity } = record;
    const now = Date.now();
    if (exitedAt !== undefined) return { to, ...afterExit({ ...record, exitedAt }, now) };
    const status = observedBackup(
      await readIfThere(backupFiles(state).report),
      { to, startedAt, problem: undefined },
      now,
    );
    if (status.state !== 'starting' && record.readyAt === undefined)
      await table.update(BACKUP, { readyAt: now });
    return { ...status, ...defined({ pid: identity?.pid }) };
  }

  async stoppedServices(prepared: ResolvedBackup | undefined): Promise<readonly string[] | undefined> {
    return prepared?.settings.volumes && stoppedServices(this.#deps.state);
  }

  async start(prepared: ResolvedBackup | undefined): Promise<void> {
    const { table, state, searchPath } = this.#deps;
    if (prepared === undefined) return;
    const template = this.#revisionHash(prepared);
    if (table.isRunning(BACKUP) && table.get(BACKUP)?.template === template) return;
    await this.#endProcess();
    const archive = archiveAt(prepared.settings.to);
    if (archive !== undefined) await hideFromRouter(state, archive);
    const env = {
      ...prepared.env,
      PATH: searchPath,
      NODE_COMPILE_CACHE: ownCompiledCode(state.compiled),
      [SETTINGS_VARIABLE]: JSON.stringify(prepared.settings),
    };
    const command = {
      program: process.execPath,
      args: [SMALL_HEAP, ownProgram, 'backup', 'serve'],
      cwd: state.root,
    };
    await table.start(
      { id: BACKUP, host: '', port: 0, template },
      { ...command, env, output: logFile(state.logs, BACKUP) },
    );
  }

  /** Stops the process and deletes its record. The archive stays. */
  async stop(hurry?: AbortSignal): Promise<void> {
    await this.#endProcess(hurry);
    await this.#deps.table.forget(BACKUP);
  }

  async #endProcess(hurry = new AbortController().signal): Promise<void> {
    const { table } = this.#deps;
    if (!table.isRunning(BACKUP)) return;
    table.signalLeader(BACKUP, 'SIGTERM');
    await table.untilEnded(BACKUP, STOP_TIMEOUT, hurry);
  }

  /** An upgrade restarts the process, and so does moving the application's folder. */
  #revisionHash(prepared: ResolvedBackup): string {
    return shortDigest(JSON.stringify([prepared, this.#deps.state.root, ownBuild().code]));
  }
}

function afterExit(
  { exitedAt, failures, exit, lastExit }: ProcessRecord & { readonly exitedAt: number },
  now: number,
): Omit<BackupObservation, 'to'> {
  const due =
    stateAfterEnd({ since: exitedAt, failures }, now) === 'absent' ? ({ due: 'start' } as const) : {};
  if (failures <= 1) return { state: 'starting', ...due };
  const problem = `the backup process keeps exiting (${exit ?? lastExit}). See: holdfast logs backup`;
  return { state: 'failed', problem, ...due };
}
