/** One line of a volume's listing. docs/internals/backup-format.md describes it. Pure. */

import { printable } from '@holdfast/base/text';

export interface FileEntry {
  /** The last two are names whose content is not known. */
  readonly kind: 'file' | 'folder' | 'link' | 'vanished' | 'unreadable';
  /** The path's bytes as Latin-1, because a name need not be UTF-8. It is empty for the volume itself. */
  readonly path: string;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** The mtime, the ctime and the birth time, in ms since the epoch. */
  readonly modified: number;
  readonly changed: number;
  readonly created: number;
  readonly size: number;
  /** A link's target, in the encoding of `path`. */
  readonly target?: string;
  /** Only for a file in a snapshot. */
  readonly sha256?: string;
  readonly chunks?: readonly string[];
}

export type Listing = AsyncIterable<FileEntry> | Iterable<FileEntry>;

/** A restore works in a folder whose name begins with this. */
export const WORK_FOLDER = '.holdfast-restore-';
/** Likewise for `volume import`. */
export const IMPORT_FOLDER = '.holdfast-import-';

const NONE = '-';
const LINE =
  /^(file|folder|link|vanished|unreadable) ([0-7]{1,4}) (\d+) (\d+) (-?\d+) (-?\d+) (-?\d+) (\d+) (\S+) (\S+) (\S+)$/;

export function entryLine(entry: FileEntry): string {
  const { kind, path, mode, uid, gid, modified, changed, created, size, target, sha256, chunks = [] } = entry;
  const name = path === '' ? '.' : `./${escaped(path)}`;
  const content = target === undefined ? chunks.join() || NONE : escaped(target);
  return `${[kind, mode.toString(8), uid, gid, modified, changed, created, size, sha256 ?? NONE, name, content].join(' ')}\n`;
}

/** @returns undefined for a malformed line, and for a path that could lead out of the volume */
export function parseEntry(line: string): FileEntry | undefined {
  const [, kind, mode = '', ...fields] = LINE.exec(line.trimEnd()) ?? [];
  const [sha256 = NONE, name = '', content = NONE] = fields.slice(6);
  const path = unescaped(name.slice(2));
  if (name !== '.' && !(name.startsWith('./') && isSafePath(path))) return undefined;
  const [uid, gid, modified, changed, created, size] = fields.slice(0, 6).map(Number);
  const entry = { kind, path, mode: Number.parseInt(mode, 8), uid, gid, modified, changed, created, size };
  return Object.assign(entry, contentOf(kind, sha256, content)) as FileEntry;
}

function contentOf(kind: string | undefined, sha256: string, content: string): Partial<FileEntry> {
  if (kind === 'link') return { target: unescaped(content) };
  return sha256 === NONE ? {} : { sha256, chunks: content === NONE ? [] : content.split(',') };
}

/** Bash's `printf %b` reverses this. */
function escaped(bytes: string): string {
  return bytes.replaceAll(/[^!-[\]-~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
}

function unescaped(text: string): string {
  return text.replaceAll(/\\x([0-9a-f]{2})/g, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
}

/** A character above 0xff would be cut to one byte, which could be a slash or a dot. */
export function isSafePath(path: string): boolean {
  const names = path.split('/');
  const isName = (name: string): boolean => !/^\.{0,2}$|[\u0100-\uffff]/.test(name) && !name.includes('\0');
  return names.every(isName) && !isReserved(names[0] ?? '');
}

/** Returns whether a name at the top of a volume belongs to its file system or to a restore, and not to the application. */
export function isReserved(name: string): boolean {
  return name === 'lost+found' || name.startsWith(WORK_FOLDER) || name.startsWith(IMPORT_FOLDER);
}

export function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')));
}

/** Listings are in this order, in which a folder is directly followed by everything in it. */
export function comparePaths(a: string, b: string): number {
  if (a === b) return 0;
  const first = a.replaceAll('/', '\0');
  const second = b.replaceAll('/', '\0');
  return Number(first > second) - Number(first < second);
}

export function isKnown({ kind }: FileEntry): boolean {
  return kind !== 'vanished' && kind !== 'unreadable';
}

/** The birth time tells a file from another one that was moved into its place. */
export function isSameFile(a: FileEntry, b: FileEntry): boolean {
  return a.kind === b.kind && a.size === b.size && a.modified === b.modified && a.created === b.created;
}

/** A program can put the mtime back, but not the ctime. Times are only compared for equality, so no clock has to be right. */
export function isUntouched(a: FileEntry, b: FileEntry): boolean {
  return isSameFile(a, b) && a.changed === b.changed;
}

/** Returns a path as a person would read it. */
export function pathText(path: string): string {
  return printable(Buffer.from(path, 'latin1').toString());
}
