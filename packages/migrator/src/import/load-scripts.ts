/** Runs start-up scripts in order, as the MariaDB image runs those in /docker-entrypoint-initdb.d. */
import type { ByteSession } from './byte-session.ts';
import { dumpText } from './decompress.ts';
import { loadDump, type Loaded, type LoadOptions } from './load-dump.ts';
import { ScriptDatabases } from './script-databases.ts';
import { splitDump } from './split-dump.ts';
import { databasesWithTables } from './translator.ts';

export interface Script {
  readonly name: string;
  /** The database that is current at its start, if the file fills several and begins in another one. */
  readonly beginsIn?: string | undefined;
  /** Returns the file's bytes, compressed or not. It is read twice, first only to find the application's database. */
  open(): AsyncIterable<Buffer>;
}

export interface Scripts {
  readonly scripts: readonly Script[];
  /** The application's other databases that get the same files, each in an import of its own. */
  readonly siblings?: readonly string[];
}

/**
 * Throws like `loadDump`.
 * @param onFile learns which file an error would be about
 */
export async function loadScripts(
  session: ByteSession,
  { scripts, siblings = [] }: Scripts,
  options: Omit<LoadOptions, 'text'>,
  onFile: (name: string | undefined) => void,
): Promise<Loaded> {
  const { database, note, signal } = options;
  const [packet] = await session.column('SELECT @@max_allowed_packet');
  const textOf = async function* (file: Script): AsyncGenerator<string, void> {
    onFile(file.name);
    for await (const chunk of dumpText(file.open(), note)) {
      signal.throwIfAborted();
      yield chunk;
    }
  };
  const withTables: string[] = [];
  for (const file of scripts)
    withTables.push(
      ...(await databasesWithTables(
        splitDump(textOf(file), Number(packet), true),
        file.beginsIn ?? database,
      )),
    );
  onFile(undefined);
  const script = new ScriptDatabases(
    database,
    withTables.filter((name) => !siblings.includes(name)),
    note,
  );
  const parts: Loaded[] = [];
  for (const file of scripts) {
    script.beginsIn = file.beginsIn;
    parts.push(await loadDump(session, { ...options, script, text: textOf(file) }));
  }
  onFile(undefined);
  return {
    rows: parts.reduce((sum, { rows }) => sum + rows, 0),
    events: parts.flatMap(({ events }) => events),
    hasDatabaseDefaults: parts.some(({ hasDatabaseDefaults }) => hasDatabaseDefaults),
  };
}
