/** Reads the scripts that a database container runs when its data folder is empty. Pure. */
import { isFreeDatabaseName } from '@holdfast/mariadb/options';
import type { MountedFile } from './mounted-files.ts';
import { filled } from './project/placeholder.ts';
import type { KeptService } from './translation.ts';

type Server = Pick<KeptService, 'source' | 'image' | 'files' | 'variables'>;

const SQL_FILE = /\.sql(\.(gz|zst|xz|bz2))?$/;
const NAME = String.raw`[\\\`"']*([\w$\{\}-]+)`;
const CREATES = new RegExp(
  String.raw`\bCREATE\s+(?:OR\s+REPLACE\s+)?(?:DATABASE|SCHEMA)(?:\s+/\*.*?\*/|\s+IF\s+NOT\s+EXISTS)?\s+${NAME}`,
  'gi',
);
const SETS_DEFAULTS = new RegExp(
  String.raw`${CREATES.source}[^;]*?\b(?:CHARACTER\s+SET|CHARSET|COLLATE)\b`,
  'gi',
);
/** Matches `USE` with its database, or a statement that fills a database, which it may name. */
const USES_OR_FILLS =
  /(?:^|;)\s*(?:USE\s+`?([\w-]+)|(?:CREATE\s+(?:OR\s+REPLACE\s+)?(?:TABLE|VIEW)(?:\s+IF\s+NOT\s+EXISTS)?|ALTER\s+TABLE|(?:INSERT|REPLACE)(?:\s+IGNORE)?\s+INTO|UPDATE|DELETE\s+FROM|CALL|CREATE\s+(?:OR\s+REPLACE\s+)?(?:DEFINER\s*=\s*\S+\s+)?(?:PROCEDURE|FUNCTION|TRIGGER|EVENT)(?:\s+IF\s+NOT\s+EXISTS)?|CREATE\s+(?:\w+\s+)?INDEX\s+\S+\s+ON)\s+(?:`?([\w-]+)`?\.)?)/gim;

/** The official images ignore subfolders, and Bitnami's do not. */
function isRun({ path }: MountedFile, { source: { command = [] }, image }: Server): boolean {
  const [, inner] = /^\/docker-entrypoint-initdb\.d\/(.*)/.exec(path) ?? [];
  if (inner !== undefined && (!inner.includes('/') || image.name.includes('bitnami'))) return true;
  return /--init[-_]file[= ](\S+)/.exec(command.join(' '))?.[1] === path;
}

/** Returns the start-up SQL, in the order in which the image runs it. */
export function sqlScriptsOf(server: Server): MountedFile[] {
  return server.files
    .filter((one) => one.file !== undefined && SQL_FILE.test(one.path) && isRun(one, server))
    .toSorted((a, b) => (a.path < b.path ? -1 : 1));
}

/** Returns the texts of the SQL and shell scripts, without comments. A shell's variables are expanded as far as they are known. */
export function scriptTextsOf(server: Server): string[] {
  return server.files.flatMap(({ path, text = '' }) => {
    const plain = withoutComments(text);
    if (path.endsWith('.sh')) return expanded(plain, server.variables);
    return SQL_FILE.test(path) ? plain : [];
  });
}

function withoutComments(text: string): string {
  return text.replaceAll(/^[ \t]*(--|#).*|^[ \t]*\/\*(?!!)[^]*?\*\//gm, '');
}

function expanded(script: string, variables: KeptService['variables']): string {
  const assigned = [...script.matchAll(/^\s*(?:export )?(\w+)=["']?([\w .,-]+)["']?$/gm)];
  const known = new Map([
    ...Object.entries(variables),
    ...assigned.map(([, name = '', value = '']) => [name, value] as const),
  ]);
  return script.replaceAll(
    /\$(?:\{(\w+)(?::?-([^}]*))?\}|(\w+))/g,
    (all, braced?: string, fallback?: string, bare?: string) =>
      known.get(braced ?? bare ?? '') ?? fallback ?? all,
  );
}

/** Returns the databases that the scripts create or switch to. */
export function databasesInScripts(server: Server): string[] {
  const names = scriptTextsOf(server).flatMap((text) => {
    const created = [...text.matchAll(CREATES)].map(([, name = '']) => name);
    const used = [...text.matchAll(USES_OR_FILLS)].flatMap(([, name]) => name ?? []);
    return [
      ...created,
      ...(created.some((name) => name.includes('$')) ? loopedNames(text, server) : []),
      ...used,
    ];
  });
  return [...new Set(names)].filter((name) => /^[\w-]+$/.test(name));
}

/** A script that creates a database in a loop takes the names from a variable, or lists them. */
function loopedNames(script: string, { variables }: Server): string[] {
  const lists = [
    ...Object.entries(variables).flatMap(([name, value]) =>
      /(DATABASES|DBS)$/.test(name) ? filled(value, 'secret') : [],
    ),
    ...[...script.matchAll(/\bfor\s+\w+\s+in\s+([\w "'-]+?)\s*(?:;|$)|^\s*\w+=\(([\w\s"'-]+)\)/gm)].map(
      ([, words, array]) => words ?? array ?? '',
    ),
  ];
  return lists.flatMap((list) => list.match(/[\w-]+/g) ?? []);
}

/**
 * Returns the databases that an SQL script puts objects or rows into.
 * @param start the database in which each script starts
 */
export function databasesFilledBy({ text = '' }: MountedFile, start: string): string[] {
  let current = start;
  const names = new Set<string>();
  for (const [, used, qualifier] of withoutComments(text).matchAll(USES_OR_FILLS))
    if (used === undefined) names.add(qualifier ?? current);
    else current = used;
  return [...names].filter(isFreeDatabaseName);
}

/** Returns the databases to which an SQL script gives a character set or a collation. */
export function databasesConfiguredBy({ text = '' }: MountedFile): string[] {
  return [...withoutComments(text).matchAll(SETS_DEFAULTS)].map(([, name = '']) => name);
}
