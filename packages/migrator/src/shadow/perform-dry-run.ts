/**
 * Performs each dry run on its own shadow, and caches the result on disk under a hash of all its inputs. Files have mode 0600
 * in a folder with mode 0700. An unreadable entry is recomputed, and the oldest are evicted when there are too many.
 */
import { mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Connection } from 'mysql2/promise';
import { sha256 } from '@holdfast/base';
import { findProgram } from '@holdfast/base/processes';
import { pathForVersion } from '@holdfast/mariadb/installation';
import type { SqlSessionSettings } from '../connection/connect.ts';
import type { Statement } from '../files/migration-set.ts';
import type { ClockTimes } from './clock-times.ts';
import { dryRun, type DryRun, type DryRunStep, type MigrationStep } from './dry-run.ts';
import { installedVersion } from './installed-version.ts';
import { seriesOf, type LiveSettings } from './live-settings.ts';
import { timeZonesIn } from './named-time-zones.ts';
import { dumpSchema, loadSchema } from './schema-dump.ts';
import { withShadow } from './with-shadow.ts';

/** Where a shadow may be created. */
export interface ShadowSettings {
  readonly temporary: string;
  /** The directories to search for programs, in the format of PATH. */
  readonly searchPath: string;
  /** The folder for cached results. Without it nothing is cached. */
  readonly cache?: string;
}

/** The inputs of a dry run, apart from its steps. */
export interface DryRunRequest {
  readonly shadow: ShadowSettings;
  /** A connection to the live database, which is only read. */
  readonly connection: Connection;
  readonly database: string;
  readonly session: SqlSessionSettings;
  /** When the history's time-dependent files were applied. */
  readonly times?: ClockTimes;
  /** The statements that set up the session before the first step, on a copy of the live schema. */
  readonly settings?: readonly Statement[];
  readonly signal: AbortSignal;
}

/** Increment this when the file format or the content of a fingerprint changes. */
const format = 2;
const maxEntries = 50;

/**
 * Returns a dry run that starts from an empty database, or from a copy of the live schema with the fingerprint `base`.
 */
export async function dryRunOnce(
  request: DryRunRequest,
  live: LiveSettings,
  base: string | undefined,
  steps: readonly MigrationStep[],
): Promise<DryRun> {
  const known = await cachedDryRun(request, live, base, steps);
  if (known) return known;
  const settings = base === undefined ? [] : (request.settings ?? []);
  const made = await performDryRun(request, live, { fromCopy: base !== undefined, settings, steps });
  await cacheDryRun(request, live, { base, steps, made });
  return made;
}

export async function cachedDryRun(
  request: DryRunRequest,
  live: LiveSettings,
  base: string | undefined,
  steps: readonly MigrationStep[],
): Promise<DryRun | undefined> {
  const { cache } = request.shadow;
  return cache === undefined ? undefined : readDryRun(cache, keyOf(request, live, { base, steps }));
}

export async function cacheDryRun(
  request: DryRunRequest,
  live: LiveSettings,
  { made, ...what }: { base: string | undefined; steps: readonly MigrationStep[]; made: DryRun },
): Promise<void> {
  const { cache } = request.shadow;
  if (cache !== undefined) await writeDryRun(cache, keyOf(request, live, what), made);
}

function keyOf(
  request: DryRunRequest,
  live: LiveSettings,
  { base, steps }: { base: string | undefined; steps: readonly MigrationStep[] },
): string {
  const settings = base === undefined ? [] : (request.settings ?? []);
  const hashes = steps.map(({ file, statement }) => [file.version, statement.replacedHash ?? statement.hash]);
  const times = [...(request.times ?? [])];
  return cacheKey([live, request.session, base, settings.map(({ hash }) => hash), hashes, times]);
}

export interface DryRunProgram {
  readonly fromCopy: boolean;
  /** Reads the whole schema after every statement. */
  readonly thorough?: true;
  readonly onStep?: (step: DryRunStep) => void;
  readonly settings: readonly Statement[];
  readonly steps: readonly MigrationStep[];
}

export async function performDryRun(
  request: DryRunRequest,
  live: LiveSettings,
  program: DryRunProgram,
): Promise<DryRun> {
  const { shadow: where, connection, database, session, signal, times } = request;
  const { fromCopy, settings, steps, thorough = false, onStep } = program;
  await requireServer(where, live);
  const objects = fromCopy ? await dumpSchema(connection, database) : [];
  const texts = [...settings, ...steps.map(({ statement }) => statement), ...objects].map(
    ({ sql = '' }) => sql,
  );
  const zones = [session['time_zone'], ...objects.map((object) => object.settings['time_zone'])];
  const timeZones = timeZonesIn(texts, zones);
  const made = await withShadow({ ...where, live, timeZones, signal }, async (shadow) => {
    if (objects.length > 0) {
      const loader = await shadow.connect();
      const [problem] = await loadSchema(loader, objects);
      if (problem !== undefined) throw new Error(`the live schema could not be copied: ${problem}`);
    }
    const stage = {
      shadow,
      database,
      session,
      signal,
      ...(times ? { times } : {}),
      migrators: live.migrators ?? [],
      asksInstant: live.stopsCluster === true,
    };
    return dryRun(stage, steps, { settings, thorough, ...(onStep ? { onStep } : {}) });
  });
  if (made) return made;
  if (thorough) throw new Error('the schema of the shadow database changes by itself');
  return await performDryRun(request, live, { fromCopy, settings, steps, thorough: true });
}

/** @throws Error if no mariadbd of the live server's series is installed */
async function requireServer({ searchPath }: ShadowSettings, { version }: LiveSettings): Promise<void> {
  const program = findProgram('mariadbd', pathForVersion(searchPath, version));
  if (program === undefined) throw new Error('mariadbd is not installed beside the migrator');
  const installed = await installedVersion(program);
  if (installed !== undefined && seriesOf(installed) === seriesOf(version)) return;
  throw new Error(
    `the mariadbd beside the migrator is ${installed ?? 'of an unknown version'}, the live server ${version}`,
  );
}

/** Returns the cache key for `parts`, which must be serializable as JSON. */
function cacheKey(parts: unknown): string {
  return sha256(JSON.stringify([format, parts]));
}

/** Returns the cached dry run, or undefined if it is missing or unreadable. */
async function readDryRun(folder: string, key: string): Promise<DryRun | undefined> {
  try {
    const { steps, end } = JSON.parse(await readFile(fileOf(folder, key), 'utf8')) as {
      steps: DryRun['steps'];
      end: [string, string][];
    };
    return { steps, end: new Map(end) };
  } catch {
    // A missing, truncated or foreign file is just a cache miss.
    return undefined;
  }
}

/** Stores a dry run. A full or read-only disk is not an error, and nothing is cached then. */
async function writeDryRun(folder: string, key: string, { steps, end }: DryRun): Promise<void> {
  const path = fileOf(folder, key);
  const unfinished = `${path}.${process.pid}`;
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await writeFile(unfinished, JSON.stringify({ steps, end: [...end] }), { mode: 0o600 });
    await rename(unfinished, path);
    await removeOldest(folder);
  } catch {
    await rm(unfinished, { force: true }).catch(() => undefined);
  }
}

async function removeOldest(folder: string): Promise<void> {
  const names = (await readdir(folder)).filter((name) => name.endsWith('.json'));
  if (names.length <= maxEntries) return;
  const files = await Promise.all(
    names.map(async (name) => ({ path: join(folder, name), at: (await stat(join(folder, name))).mtimeMs })),
  );
  const oldest = files.toSorted((a, b) => a.at - b.at).slice(0, files.length - maxEntries);
  for (const { path } of oldest) await rm(path, { force: true });
}

function fileOf(folder: string, key: string): string {
  return join(folder, `${key}.json`);
}
