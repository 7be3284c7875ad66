/** Keeps the dynamic variables of one run of a server at their desired values. */
import { join } from 'node:path';
import { writeJson } from '@holdfast/base/files';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import { settingChanges } from './default-settings.ts';
import { dynamicSettings, restartSettings } from './restart-settings.ts';
import { readVariables, setVariables, type Query } from './set-variables.ts';
import { readSettings } from './settings-file.ts';

/**
 * Returns the file that says which settings the running server was given. From it, the next controller on a machine
 * learns which ones were removed meanwhile, and whether the server must restart.
 */
export function givenSettingsFile({
  folder,
  scratch = folder,
}: {
  folder: string;
  scratch?: string;
}): string {
  return join(scratch, 'given-settings.json');
}

/** Runs `work` on a new connection of the administrator. */
export type WithQuery = <Result>(work: (query: Query) => Promise<Result>) => Promise<Result>;

export class LiveSettings {
  readonly #file: string;
  #given: DatabaseSettings | undefined;

  constructor(file: string) {
    this.#file = file;
  }

  /**
   * Sets only what has changed, so it does not undo what an agent or a tool sets for a moment. It connects only then.
   * @returns a message about the variables that could not be set, which the next call tries again
   */
  async follow(desired: DatabaseSettings, withQuery: WithQuery): Promise<string | undefined> {
    this.#given ??= await this.#confirmed(withQuery);
    const given = this.#given;
    const changes = settingChanges(dynamicSettings(given), desired);
    if (changes.length === 0) return undefined;
    const problems = await withQuery((query) => setVariables(query, changes));
    if (problems.size < changes.length) {
      const done = Object.entries(desired).filter(([name]) => !problems.has(name));
      const kept = Object.entries(given).filter(([name]) => problems.has(name));
      this.#given = { ...restartSettings(given), ...Object.fromEntries([...done, ...kept]) };
      await writeJson(this.#file, this.#given);
    }
    const lines = [...problems].map(
      ([name, problem]) => `database.settings.${name} is not in effect: ${problem}`,
    );
    return lines.length === 0 ? undefined : lines.join('; ');
  }

  /** Leaves out the variables that the init file failed to set. */
  async #confirmed(withQuery: WithQuery): Promise<DatabaseSettings> {
    const given = await readSettings(this.#file);
    const dynamic = Object.entries(dynamicSettings(given));
    if (dynamic.length === 0) return given;
    const variables = await withQuery(readVariables);
    const set = dynamic.filter(([name]) => variables.get(name)?.wasSet === true);
    return { ...restartSettings(given), ...Object.fromEntries(set) };
  }
}
