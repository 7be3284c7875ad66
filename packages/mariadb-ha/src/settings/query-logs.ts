/**
 * Passes the slow and the general query log on to the server's output, where `holdfast logs` finds them. MariaDB writes them only to
 * regular files, which would otherwise fill its volume unseen.
 */
import { stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { readRange } from '@holdfast/base/files';
import type { DatabaseSettings } from '@holdfast/mariadb/options';

/** The files are in the data directory, and each switch is one of the variables that turn a log on. */
const LOGS = [
  { file: 'slow.log', variable: 'slow_query_log_file', switches: ['slow_query_log', 'log_slow_query'] },
  { file: 'general.log', variable: 'general_log_file', switches: ['general_log'] },
];

export const QUERY_LOG_SWITCHES: readonly string[] = LOGS.flatMap(({ switches }) => switches);

/** One call passes on at most this many bytes of a log, and a file that has grown to this size is emptied. */
const MOST_BYTES = 4 * 1_048_576;

/** Returns the variables that name the files of the logs which the settings mention. Pure. */
export function queryLogFiles(settings: DatabaseSettings): DatabaseSettings {
  const used = LOGS.filter(({ switches }) => switches.some((name) => name in settings));
  return Object.fromEntries(used.map(({ variable, file }) => [variable, file]));
}

export class QueryLogs {
  readonly #data: string;
  readonly #output: (text: string) => unknown;
  /** How many bytes of each file were passed on. */
  readonly #offsets = new Map<string, number>();

  /** @param data the data directory */
  constructor(data: string, output: (text: string) => unknown) {
    this.#data = data;
    this.#output = output;
  }

  /** Passes on the new lines of the logs that the settings mention. */
  async forward(settings: DatabaseSettings = {}): Promise<void> {
    for (const file of Object.values(queryLogFiles(settings))) await this.#forward(join(this.#data, file));
  }

  async #forward(path: string): Promise<void> {
    const size = await stat(path).then(
      (file) => file.size,
      () => 0,
    );
    if (size === 0) {
      this.#offsets.delete(path);
      return;
    }
    const known = this.#offsets.get(path) ?? 0;
    // A clone or a restore replaces the data directory.
    const from = known > size ? 0 : known;
    const bytes = await readRange(path, from, Math.min(size - from, MOST_BYTES));
    const lines = bytes.subarray(0, bytes.lastIndexOf('\n') + 1);
    // What the server appends between the read and the truncation is lost, so that waits for a pause if it can.
    const isDone = size >= MOST_BYTES || size === from;
    if (isDone) await truncate(path, 0);
    this.#offsets.set(path, isDone ? 0 : from + lines.length);
    const skipped = isDone ? size - from - lines.length : 0;
    const note =
      skipped > 0 ? `# Holdfast skipped ${skipped} bytes of this log, because it grows too fast.\n` : '';
    if (lines.length + skipped > 0) await this.#output(lines.toString() + note);
  }
}
