/**
 * Reads a folder of Flyway, golang-migrate or dbmate migrations as a MigrationSet. It ignores hidden files, down
 * migrations, and what clearly is no migration. Any other file that cannot be applied is an error, and so is invalid
 * content. All problems are reported at once.
 */
import { readFileSync, realpathSync, statSync, type Dirent } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { sha256, UserError } from '@holdfast/base';
import { fileText, isMissing } from '@holdfast/base/files';
import { listed } from '@holdfast/base/text';
import { invalidFolder } from '../migration-failure.ts';
import { blockersOf } from './blockers.ts';
import { hasUpDirective } from './dbmate-file.ts';
import { readFileName, type FileName } from './file-names.ts';
import {
  compareVersions,
  type MigrationFile,
  type MigrationFormat,
  type MigrationSet,
} from './migration-set.ts';
import { parseFile } from './parse-file.ts';
import { placeholderFile, readPlaceholders, type Placeholders } from './placeholders.ts';
import { decodeText, encodingProblem } from './text.ts';
import { unreadProblem } from './unread-files.ts';

/** One file of the folder, with its raw content. */
export interface SourceFile {
  /** Its path in the folder. */
  readonly file: string;
  readonly content: Uint8Array;
}

/**
 * Reads and parses the folder.
 * @throws UserError if it does not exist or has an invalid file
 */
export async function readMigrations(folder: string): Promise<MigrationSet> {
  const paths = await filesBelow(folder, '', []);
  const { read = [], others = [] } = Object.groupBy(paths, (path) =>
    isSql(path) || isSettings(path) ? 'read' : 'others',
  );
  const problem = unreadProblem(read, others);
  if (problem !== undefined) throw invalidFolder(folder, [problem]);
  // The files are small, so a synchronous read is faster than four trips through Node's thread pool.
  const sources = read.map((file) => ({ file, content: readFileSync(join(folder, file)) }));
  return parseMigrations(folder, sources);
}

/**
 * Lists the visible files of a subfolder and of those below it, by their paths in `root`. Links are followed, because a
 * mounted ConfigMap consists of them.
 * @param above the real paths of the enclosing folders, to which a link may lead back
 */
async function filesBelow(root: string, below: string, above: readonly string[]): Promise<string[]> {
  const entries = await visibleEntries(join(root, below));
  const real = realpathSync(join(root, below));
  if (above.includes(real)) return [];
  const lists = entries.map(async (entry) => {
    const path = join(below, entry.name);
    const target = entry.isSymbolicLink() ? statSync(join(root, path), { throwIfNoEntry: false }) : entry;
    return target?.isDirectory() === true ? filesBelow(root, path, [...above, real]) : [path];
  });
  return (await Promise.all(lists)).flat().toSorted();
}

function isSql(name: string): boolean {
  return /\.sql$/i.test(name);
}

/** Recognizes Flyway's settings files: the common one, and those for a single migration. */
function isSettings(name: string): boolean {
  return name === placeholderFile || /\.sql\.conf$/i.test(name);
}

async function visibleEntries(folder: string): Promise<Dirent[]> {
  try {
    const entries = await readdir(folder, { withFileTypes: true });
    return entries.filter(({ name }) => !name.startsWith('.') && name !== 'node_modules');
  } catch (error) {
    if (!isMissing(error)) throw error;
    throw new UserError(`there is no folder ${folder} with migrations: create it, or name another`);
  }
}

/** The errors and notes about a folder. */
interface Findings {
  readonly problems: string[];
  readonly notes: string[];
}

interface ReadFile extends SourceFile {
  readonly name: FileName;
  /** Undefined if the encoding is not supported. */
  readonly text: string | undefined;
}

/**
 * Parses a folder's files, including Flyway's settings files. `folder` is used only in messages.
 * @throws UserError that lists all problems. Blockers (see `blockersOf`) are listed too, but do not cause an error by
 * themselves.
 */
export function parseMigrations(folder: string, sources: readonly SourceFile[]): MigrationSet {
  const settings = sources.filter(({ file }) => isSettings(file));
  const findings: Findings = { problems: settings.flatMap(settingsProblems), notes: [] };
  const read = sources
    .filter((source) => !settings.includes(source))
    .toSorted((a, b) => (a.file < b.file ? -1 : 1))
    .map(readSource);
  const format = folderFormat(read, findings);
  const common = settings.find(({ file }) => file === placeholderFile);
  const placeholders =
    format === 'flyway' ? readPlaceholders(common && decodeText(common.content)) : undefined;
  const files = read
    .flatMap((source) => parseSource(source, { format, placeholders, findings }))
    .toSorted((a, b) => compareVersions(a.version, b.version));
  findings.problems.push(...sameVersions(files), ...misplaced(files, format));
  if (findings.problems.length > 0)
    throw invalidFolder(folder, byFile([...blockersOf({ format }, files), ...findings.problems]));
  const notes = [...findings.notes, ...notesOnLiterals(files)];
  return {
    folder,
    format,
    files,
    notes,
    id: idOf(files, placeholders?.settings),
    ...(placeholders ? { placeholders } : {}),
  };
}

/** Without this note, a Flyway user whose settings are elsewhere would silently get the literal text. */
function notesOnLiterals(files: readonly MigrationFile[]): string[] {
  const names = files
    .filter(({ literalPlaceholder }) => literalPlaceholder !== undefined)
    .map(({ file }) => file);
  if (names.length === 0) return [];
  return [
    `${listed(names)}: \${...} in quotes is text unless Flyway is in use. If it is a placeholder, put its value into ` +
      `${placeholderFile} beside the migrations; flyway.placeholderReplacement=false there silences this note`,
  ];
}

/** Rejects an unsupported encoding, and Flyway's `shouldExecute` setting, which runs a file only under a condition. */
function settingsProblems(source: SourceFile): string[] {
  const text = fileText(source.content);
  if (text === undefined) return [encodingProblem(source.file, source.content)];
  const line = text.split('\n').findIndex((one) => /^\s*shouldExecute\s*[=:]/.test(one));
  return line === -1
    ? []
    : [
        `${source.file}:${line + 1}: Flyway runs this migration conditionally, but Holdfast runs every file: ` +
          'remove the line, or move the migration out of the folder',
      ];
}

interface FolderContext {
  readonly format: MigrationFormat;
  readonly placeholders: Placeholders | undefined;
  readonly findings: Findings;
}

/** Returns the parsed file, or nothing if it is not a migration to apply. */
function parseSource(
  { file, content, name, text }: ReadFile,
  { format, placeholders, findings }: FolderContext,
): MigrationFile[] {
  if (name.kind === 'wrong') findings.problems.push(`${file}: ${expectedName[format] ?? name.problem}`);
  if (name.kind === 'wrong' || name.kind === 'left-alone') return [];
  if (text === undefined) {
    findings.problems.push(encodingProblem(file, content));
    return [];
  }
  const parsed = parseFile({ file, content: text, name }, placeholders);
  findings.problems.push(...parsed.problems);
  findings.notes.push(...parsed.notes);
  return [parsed.file];
}

/** Sorts problems by the file name that each one starts with. */
function byFile(problems: readonly string[]): string[] {
  const fileOf = (problem: string): string => problem.slice(0, problem.indexOf(':'));
  return problems.toSorted((a, b) => Number(fileOf(a) > fileOf(b)) - Number(fileOf(a) < fileOf(b)));
}

function idOf(files: readonly MigrationFile[], settings: readonly string[] = []): string {
  const list = files.map(({ version, checksum }) => `${version} ${checksum}\n`);
  return sha256([...list, ...settings].join(''));
}

/** The message for a badly named file in a folder that does not use Flyway's format. */
const expectedName: Partial<Record<MigrationFormat, string>> = {
  'golang-migrate': 'a migration is named 0001_what_it_does.up.sql, as the other files are',
  dbmate: 'a migration is named 20240131120000_what_it_does.sql and has a line "-- migrate:up"',
};

function readSource({ file, content }: SourceFile): ReadFile {
  const text = decodeText(content);
  // A file that cannot be decoded is reported for its encoding, and not for a directive that it may well have.
  const name = readFileName(basename(file), () => text === undefined || hasUpDirective(text));
  return { file, content, name, text };
}

/** Returns the format that all files share, and adds a note about ignored files. */
function folderFormat(read: readonly ReadFile[], { problems, notes }: Findings): MigrationFormat {
  const examples = new Map<MigrationFormat, string>();
  for (const { file, name } of read) {
    if (name.kind !== 'wrong' && !examples.has(name.format)) examples.set(name.format, file);
  }
  if (examples.size > 1) {
    const named = [...examples].map(([format, file]) => `${file} (${format})`).join(', ');
    problems.push(`${named}: the files use more than one naming convention: use only one in a folder`);
  }
  const alone = read.filter(({ name }) => name.kind === 'left-alone').length;
  if (alone > 0) notes.push(`down migrations are not run; ignored *.down.sql files: ${alone}`);
  return examples.keys().next().value ?? 'flyway';
}

/** Only Flyway reads subfolders. For the other tools a subfolder may hold what must not run, such as another database's files. */
function misplaced(files: readonly MigrationFile[], format: MigrationFormat): string[] {
  return files
    .filter(({ file }) => format !== 'flyway' && file.includes('/'))
    .map(
      ({ file }) =>
        `${file}: ${format} does not read subfolders: move it up or out of the folder, or name the subfolder`,
    );
}

/** Finds duplicate versions. The files must be sorted by version. */
function sameVersions(files: readonly MigrationFile[]): string[] {
  return files.flatMap((file, index) => {
    const before = files[index - 1];
    return before?.version === file.version
      ? [`${file.file}: has version ${file.version}, as ${before.file} has: give it one of its own`]
      : [];
  });
}
