/** Reads a sample of a project's code, which shows what the Compose file does not say. */
import { readdir, readFile, stat } from 'node:fs/promises';
import { posix, resolve } from 'node:path';

/** The files by their normalised path in the project. A large or binary one has an empty text. */
export type SourceFiles = ReadonlyMap<string, string>;

export const CODE_FILE =
  /\.(php|[cm]?[jt]sx?|vue|svelte|html?|css|py|rb|ru|go|java|kt|cs|rs|pl|exs?|sh|jar|war|dll)$/;
/** What frameworks read from beside their code. */
export const SECRET_FILES: readonly string[] = ['.env', 'config/master.key'];
const SETTINGS_FILE =
  /(^|\/)(artisan|Gemfile|go\.mod|requirements\.txt|(package|composer|config|appsettings.*)\.json|application.*\.(properties|ya?ml)|database\.yml)$/;
const NOT_THE_APPLICATION =
  /^(\..*|node_modules|vendor|venv|__pycache__|tests?|__tests__|spec|e2e|cypress|docs?)$/;
const MOST_ENTRIES = 3000;
const MOST_BYTES = 100_000;

/** Reads the files nearest to each of the folders. What cannot be read counts as missing. */
export async function readSources(project: string, folders: readonly string[]): Promise<SourceFiles> {
  const files = new Map<string, string>();
  for (const root of new Set(folders.map((folder) => posix.join(folder, '.'))))
    for (const path of await filesBelow(project, root))
      if (!files.has(path)) files.set(path, await textOf(resolve(project, path)).catch(() => ''));
  return files;
}

async function filesBelow(project: string, root: string): Promise<string[]> {
  const folders: string[] = [root];
  const files: string[] = [];
  for (const folder of folders) {
    if (folders.length + files.length > MOST_ENTRIES) break;
    for (const entry of await readdir(resolve(project, folder), { withFileTypes: true }).catch(() => [])) {
      const path = posix.join(folder, entry.name);
      if (entry.isDirectory() && !NOT_THE_APPLICATION.test(entry.name)) folders.push(path);
      else if (entry.isFile() && (CODE_FILE.test(path) || SETTINGS_FILE.test(path))) files.push(path);
    }
  }
  return files.slice(0, MOST_ENTRIES).toSorted();
}

/** How many files are directly in a folder. */
export interface FileCounts {
  readonly code: number;
  readonly others: number;
}

const TEMPLATE_FILE = /\.(erb|haml|slim|twig|jinja2?|hbs|ejs|pug|jsp|cshtml|s[ac]ss|less)$/;
/** These keep a folder in git, or keep a web server from listing it. */
const PLACEHOLDER = /^(\..*|index\.(php|html?))$/;

/** Lists the folders nearest to each of the roots, by their normalised path in the project. */
export async function readFolders(
  project: string,
  roots: readonly string[],
): Promise<Map<string, FileCounts>> {
  const found = new Map<string, FileCounts>();
  for (const root of new Set(roots.map((folder) => posix.join(folder, '.')))) {
    const folders = [root];
    for (const folder of folders) {
      const entries = await readdir(resolve(project, folder), { withFileTypes: true }).catch(() => []);
      const files = entries.filter((one) => one.isFile() && !PLACEHOLDER.test(one.name));
      const code = files.filter(({ name }) => CODE_FILE.test(name) || TEMPLATE_FILE.test(name)).length;
      found.set(folder, { code, others: files.length - code });
      const inner = entries.filter((one) => one.isDirectory() && !NOT_THE_APPLICATION.test(one.name));
      folders.push(
        ...inner.slice(0, MOST_ENTRIES - folders.length).map(({ name }) => posix.join(folder, name)),
      );
    }
  }
  return found;
}

async function textOf(path: string): Promise<string> {
  return /\.(jar|war|dll)$/.test(path) || (await stat(path)).size > MOST_BYTES ? '' : readFile(path, 'utf8');
}

/** Returns the path relative to the folder, or undefined if it is outside. */
export function below(folder: string, path: string): string | undefined {
  const inner = posix.relative(posix.resolve('/a/b/c/d', folder), posix.resolve('/a/b/c/d', path));
  return /^\.\.(\/|$)/.test(inner) ? undefined : inner;
}

export function sourcesIn(sources: SourceFiles, folder: string): [path: string, text: string][] {
  return [...sources].filter(([path]) => below(folder, path) !== undefined);
}
