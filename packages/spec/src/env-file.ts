/** Reads the files that `envFrom` and `files` name, for both platforms. */
import { readFile, stat } from 'node:fs/promises';
import { errorCode, UserError } from '@holdfast/base';
import { fileText } from '@holdfast/base/files';

/** A Kubernetes Secret holds at most 1 MiB. */
const MOST_BYTES = 1_000_000;

/** @param where the key in `holdfast.yaml` that names the file @throws UserError */
export async function readNamedFile(path: string, where: string): Promise<Buffer> {
  const refuse = (cause: unknown): never => {
    const code = errorCode(cause);
    throw new UserError(
      `${where}: ${code === 'ENOENT' ? `there is no file ${path}` : `${path} can't be read (${code})`}`,
      { cause },
    );
  };
  const stats = await stat(path).catch(refuse);
  if (stats.isDirectory()) throw new UserError(`${where}: ${path} is a folder; name each of its files`);
  if (stats.size > MOST_BYTES)
    throw new UserError(
      `${where}: ${path} has more than ${MOST_BYTES} bytes; put it into the image or a volume`,
    );
  return readFile(path).catch(refuse);
}

/** @throws UserError for a file that cannot be read or parsed */
export async function readEnvFile(path: string, where: string): Promise<Record<string, string>> {
  const text = fileText(await readNamedFile(path, where));
  if (text === undefined || text.includes('\0'))
    throw new UserError(`${where}: ${path} is not UTF-8 text. Save it as UTF-8.`);
  return parseEnvFile(text, `${where}: ${path}`);
}

/** A blank line, a comment, or one assignment, whose value may span lines if it is quoted. */
const ENTRY =
  /[ \t]*(?:(?:export[ \t]+)?([A-Za-z_][\w.-]*)[ \t]*=[ \t]*(?:"((?:\\[^]|[^"\\])*)"[ \t]*(?:#.*)?|'([^']*)'[ \t]*(?:#.*)?|(?![ \t"'])(.*))|#.*)?(?:\n|$)/y;

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '"': '"', '\\': '\\' };

/**
 * Parses lines of the form `NAME=value` as Compose does, but without expanding `$`. Node's own parser skips the lines that it does
 * not understand, and cuts a password at its `#`. Pure.
 * @throws UserError with the number of a bad line, but not its text
 */
export function parseEnvFile(text: string, file: string): Record<string, string> {
  const lines = text.replaceAll(/\r\n?/g, '\n');
  const variables = new Map<string, string>();
  for (let at = 0; at < lines.length; at = ENTRY.lastIndex) {
    ENTRY.lastIndex = at;
    const entry = ENTRY.exec(lines);
    if (entry === null)
      throw new UserError(
        `${file}:${lines.slice(0, at).split('\n').length}: expected NAME=value, with nothing but a comment after a closing quote`,
      );
    const [, name, escaped, literal, plain = ''] = entry;
    const quoted =
      literal ?? escaped?.replaceAll(/\\(.)/g, (whole, letter: string) => ESCAPES[letter] ?? whole);
    if (name !== undefined) variables.set(name, quoted ?? plain.replace(/[ \t]#.*/, '').trimEnd());
  }
  return Object.fromEntries(variables);
}
