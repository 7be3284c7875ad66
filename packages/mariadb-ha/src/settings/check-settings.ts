/** Tries settings on an empty, temporary server, so that a running one never gets a wrong name or value. */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { UserError } from '@holdfast/base';
import { nearestName } from '@holdfast/base/text';
import { installedZones, seriesOf } from '@holdfast/mariadb/installation';
import { settingNumber, type DatabaseSettings } from '@holdfast/mariadb/options';
import { ToolFailure, type ToolEnvironment } from '../programs/tools.ts';
import { withTemporaryServer } from '../programs/temporary-server.ts';
import { redoLogProblem } from '../programs/redo-log.ts';
import { globalVariables, MAX_CONNECTIONS } from './default-settings.ts';
import { QUERY_LOG_SWITCHES } from './query-logs.ts';
import { restartSettings } from './restart-settings.ts';
import { readVariables, setVariables, valueProblem, type Query, type Variable } from './set-variables.ts';
import { optionLines } from './setting-syntax.ts';

export interface SettingsCheck {
  readonly settings: DatabaseSettings;
  /** The sizes of the buffer pool and of the volume, in bytes. */
  readonly memory: number;
  readonly volumeSize: number;
}

const BASE_OPTIONS = `character-set-server = utf8mb4\nmax-connections = ${MAX_CONNECTIONS}\ninnodb-log-file-size = 32M\n`;

/** @throws UserError with one line for each wrong setting */
export async function checkSettings(
  { settings, memory, volumeSize }: SettingsCheck,
  environment: ToolEnvironment,
  signal: AbortSignal,
): Promise<void> {
  // The server would allocate the whole redo log, so its size is checked without one.
  const { innodb_log_file_size: redoLog, ...others } = await withoutKnownZone(settings);
  const problems = new Map(await tryOnServer({ settings: others, memory }, environment, signal));
  const tooLarge = redoLog && redoLogProblem(Number(settingNumber(redoLog)), volumeSize);
  if (tooLarge !== undefined) problems.set('innodb_log_file_size', tooLarge);
  if (problems.size > 0)
    throw new UserError([...problems].map(([name, text]) => `database.settings.${name}: ${text}`).join('\n'));
}

/** The temporary server has no time zone tables. A real one has the zones of this system. */
async function withoutKnownZone(settings: DatabaseSettings): Promise<DatabaseSettings> {
  const { time_zone: zone, ...others } = settings;
  const isKnown = zone !== undefined && (await installedZones()).some(({ names }) => names.includes(zone));
  return isKnown ? others : settings;
}

type Trial = Pick<SettingsCheck, 'settings' | 'memory'>;

async function tryOnServer(
  trial: Trial,
  environment: ToolEnvironment,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, string>> {
  if (Object.keys(trial.settings).length === 0) return new Map();
  const scratch = await mkdtemp(join(environment.scratch, 'holdfast-settings-'));
  const atStart = restartSettings(trial.settings);
  try {
    const data = join(scratch, 'data');
    await mkdir(data);
    const server = { data, options: BASE_OPTIONS + optionLines(atStart), isDisposable: true };
    return await withTemporaryServer(server, { ...environment, scratch }, signal, ({ session }) =>
      problemsOf(trial, (sql) => session.rows(sql)),
    );
  } catch (error) {
    if (!(error instanceof ToolFailure) || Object.keys(atStart).length === 0) throw error;
    const cause = /\[ERROR\] (?!Could not open mysql\.plugin)(.*)/.exec(error.stderr)?.[1] ?? error.message;
    const names = Object.keys(atStart).join(', ');
    throw new UserError(`database.settings: MariaDB does not start with ${names}: ${cause}`);
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

async function problemsOf({ settings, memory }: Trial, query: Query): Promise<Map<string, string>> {
  const variables = await readVariables(query);
  const problems = new Map<string, string>();
  // The temporary server lacks the log tables, which MariaDB opens even to log to a file. So these are checked, and not set.
  const isLogSwitch = ([name]: readonly [string, string]): boolean => QUERY_LOG_SWITCHES.includes(name);
  for (const [name, value] of [
    ...Object.entries(restartSettings(settings)),
    ...Object.entries(settings).filter(isLogSwitch),
  ]) {
    const variable = variables.get(name);
    const problem = variable && valueProblem(variable, value);
    if (problem !== undefined) problems.set(name, problem);
  }
  const changes = Object.entries(globalVariables({ memory, settings, isMember: true })).filter(
    (change) => !isLogSwitch(change),
  );
  for (const [name, problem] of await setVariables(query, changes)) problems.set(name, problem);
  for (const name of Object.keys(settings))
    if (!variables.has(name)) problems.set(name, unknown(name, variables));
  return problems;
}

function unknown(name: string, variables: ReadonlyMap<string, Variable>): string {
  const names = [...variables.keys()];
  const nearest = names.find((one) => one.startsWith(name)) ?? nearestName(name, names);
  const hint = nearest === undefined ? 'remove it' : `did you mean "${nearest}"?`;
  return `MariaDB ${seriesOf(variables.get('version')?.value ?? '')} has no such variable; ${hint}`;
}
