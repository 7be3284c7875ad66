/**
 * Refuses requests that name one of Holdfast's files, because a service may serve the folder that has them. Pure.
 *
 * Services differ in their document root and in how they resolve a URL, so the router resolves nothing. However a URL
 * leads to a file, it has to contain the file's names in their order. The patterns look for those anywhere in it,
 * including the query, before and after decoding.
 */
import { DECODE_REPEATEDLY } from './percent-decoding.ts';

/** The map whose keys are the patterns, next to the configuration. Runtime commands also refer to it by this name. */
export const PRIVATE_PATHS_FILE = 'private-paths.map';

/** The last segments of paths. */
export interface PrivateNames {
  readonly archives: readonly string[];
  readonly dumps: readonly string[];
}

const MATCHES = `map_reg(${PRIVATE_PATHS_FILE}) -m found`;

/** These lines must follow the router's own readiness path. */
export const PRIVATE_PATH_LINES = [
  `  http-request return status 404 content-type text/plain string "The router does not serve Holdfast's own files.\\n" if { url,${MATCHES} } || { url -m sub % } { url,${DECODE_REPEATEDLY},${MATCHES} }`,
];

/** Slashes and backslashes, and with the semicolon what else may follow a folder's name. */
const SLASH = String.raw`[/\x5c]`;
const AFTER_FOLDER = String.raw`[/\x5c\x3b]`;
const START = `(?:^|${SLASH})`;
const END = '(?![a-z0-9_-])';

/** The names in an archive (docs/internals/backup-format.md). Below each folder, a name begins like a number or a digest. */
const ARCHIVE_FOLDERS = 'base|log|merged|state|snapshots|chunks|restore|verified|holes|hold|site|unfinished';
const ARCHIVE_OBJECTS = '[0-9]{4}|[0-9a-f]{8}|(?:log|base)-[0-9]|request[.]json';
const ARCHIVE_FILES = 'archive[.]json|[.]gitignore';

/** These identify the objects with rows and secrets in any archive, such as one that was left behind or is linked to. */
const ARCHIVED_DATA = '[0-9]{8}T[0-9]{6}[.][0-9]{3}Z[.]mbstream|0[0-9]{9}(?:[.]tar[.]zst|-[0-9a-f]{8})';

/** A line must fit into HAProxy's smallest buffer. */
const DUMPS_PER_LINE = 10;

/** Returns the map's entries. Their keys have no spaces and semicolons, and their values mean nothing. */
export function privatePatterns({ archives, dumps }: PrivateNames): string[] {
  const files = [...new Set(dumps.map((name) => literal(withoutCompression(name))))];
  return [
    `[.]holdfast${AFTER_FOLDER}|${START}(?:[.]holdfast(?![a-z0-9_.-])|holdfast[.]yaml|${ARCHIVED_DATA})`,
    inOrder(['0[0-9]{5}'], `0[0-9]{9}${END}`),
    ...[...new Set(archives.map(literal))].map(
      (name) => `${inOrder([name, ARCHIVE_FOLDERS], ARCHIVE_OBJECTS)}|${inOrder([name], ARCHIVE_FILES)}`,
    ),
    ...Array.from({ length: Math.ceil(files.length / DUMPS_PER_LINE) }, (_, line) => {
      const names = files.slice(line * DUMPS_PER_LINE, (line + 1) * DUMPS_PER_LINE);
      return `${START}(?:${names.join('|')})${END}`;
    }),
  ].map((pattern) => `(?i)${pattern} 1`);
}

/** Only the first occurrence of each folder is tried, so the time is linear in the length of the URL. */
function inOrder(folders: readonly string[], file: string): string {
  const steps = folders.map((folder) => `(?>.*?${START}(?:${folder})(?=${AFTER_FOLDER}))`);
  return `(?s:^${steps.join('')}.*?${SLASH}(?:${file}))`;
}

/** Some servers respond to `/a.sql` with `a.sql.gz`. */
function withoutCompression(name: string): string {
  return name.replace(/(?<=.\..+)\.(gz|zst)$/, '');
}

/** Matches a name's bytes as they are after decoding, where a space may still be a plus. */
function literal(name: string): string {
  const bytes = Buffer.from(name).toString('latin1');
  const decoded = bytes.replaceAll(/%([0-9a-f]{2})/gi, (_, hex: string) =>
    String.fromCodePoint(Number.parseInt(hex, 16)),
  );
  return decoded.replaceAll(/\W/g, (character) =>
    ' +'.includes(character)
      ? String.raw`[\x20+]`
      : String.raw`\x${Buffer.from(character, 'latin1').toString('hex')}`,
  );
}
