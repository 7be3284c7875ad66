/** Finds and loads an application's scenario file or recording. */
import { access, readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { UserError } from '@holdfast/base';
import { shortName } from '@holdfast/spec/parse';
import { ONLY_RECORDINGS, readScenario } from './read-scenario.ts';
import type { Scenario } from './scenario.ts';

export const SCENARIO_FILE_NAME = 'capacity.yaml';

export interface ScenarioChoice {
  /** A scenario file, or a recording. */
  readonly scenario?: string;
  /** The hosts of a recording whose requests are replayed. */
  readonly recordedHost?: readonly string[];
}

/**
 * Loads the named file, or `capacity.yaml` next to `holdfast.yaml`. Returns undefined when there is neither.
 * @throws UserError when it cannot be read, or FileError when it is invalid
 */
export async function findScenario(
  { scenario: named, recordedHost = [] }: ScenarioChoice,
  { folder, cwd }: { readonly folder: string; readonly cwd: string },
): Promise<Scenario | undefined> {
  if (named === undefined && recordedHost.length > 0) throw new UserError(ONLY_RECORDINGS);
  const file = named === undefined ? join(folder, SCENARIO_FILE_NAME) : resolve(cwd, named);
  if (named === undefined && !(await isThere(file))) return undefined;
  const content = await readFile(file).catch((cause: NodeJS.ErrnoException) => {
    throw new UserError(`${file} cannot be read (${cause.code ?? cause.message}).`, { cause });
  });
  return readScenario(content, shortName(file, cwd), recordedHost);
}

async function isThere(file: string): Promise<boolean> {
  return access(file).then(
    () => true,
    () => false,
  );
}
