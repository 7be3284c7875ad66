/** Tells from a file's path and first bytes whether it holds secrets or a database's rows. Pure. */
import { posix } from 'node:path';

const ENV_FILE = /^\.env|\.env$/;
const ENV_TEMPLATE = /(^|[._-])(example|sample|template|dist|defaults|schema)([._-]|$)/i;
const KEY_STORE = /\.(p12|pfx|jks|keystore|ppk)$|^(master|production|staging)\.key$/;
/** A header alone is also in code that parses keys, so the key's own text must follow. JSON has the line break as an escape. */
const PRIVATE_KEY = /PRIVATE KEY( BLOCK)?-----(\s|\\[rn])+[A-Za-z\d+/]|AGE-SECRET-KEY-(PQ-)?1[\dA-Z]{16}/;

const PACKED_DUMP = /\.(sql\.(gz|zst|bz2|xz|zip|7z|age|gpg)|[mx]bstream(\.\w+)?)$/i;
const BINARY_DUMP = /^(XBSTCK01|PGDMP|REDIS\d{4}|\u00FEbin)/;
const ARCHIVE_MEMBER =
  /(^|\/)(\.holdfast\/|archive\.json|ibdata1|log\/\d{4,}\/|chunks\/[\da-f]{2}\/[\da-f]{16})/;
const DUMP_HEADER =
  /(^|\0)(-- ((MariaDB|MySQL|PostgreSQL database) dump|phpMyAdmin SQL Dump|Adminer )|\/\*M?!\d{5,6}(\\- enable the sandbox| SET @OLD_))/m;
const DUMP_NAME = /(dump|backup|snapshot|export|prod|\d{4}-?\d\d-?\d\d).*\.sql\b|\.(dump|bak)$/i;
/** The schema files of Rails and Laravel list the applied migrations, and have no other rows. */
const ROWS = /^(?:(?:INSERT(?: IGNORE)?|REPLACE) INTO|COPY(?=.* FROM stdin)) (?!\S*migrations\b)/im;
/** Flyway's names anywhere, and numbered files or folders below a folder of migrations. */
const MIGRATION =
  /(^|\/)([BUV]\d[\d._]*|R)__[^/]*\.sql$|(^|\/)[^/]*(migrat|changelog)[^/]*\/(.*\/)?v?\d.*\.sql$/i;

/** Returns what the name alone gives away, in words that follow "is". */
export function kindByName(path: string): string | undefined {
  const name = posix.basename(path);
  if (ENV_FILE.test(name)) return ENV_TEMPLATE.test(name) ? undefined : 'an env file';
  if (KEY_STORE.test(name)) return 'a private key';
  return PACKED_DUMP.test(name) ? 'a database dump' : undefined;
}

/** @param start the file's first bytes as Latin-1, after decompression */
export function kindByContent(path: string, start: string): string | undefined {
  if (ENV_FILE.test(posix.basename(path)) || MIGRATION.test(path)) return undefined;
  if (PRIVATE_KEY.test(start)) return 'a private key';
  if (membersOf(start).some((name) => ARCHIVE_MEMBER.test(name) || kindByName(name) !== undefined))
    return 'an archive with secrets or data';
  // Each sign alone is also found in a schema file or in seed data.
  const signs = [DUMP_HEADER.test(start), DUMP_NAME.test(path), ROWS.test(start)];
  return BINARY_DUMP.test(start) || signs.filter(Boolean).length > 1 ? 'a database dump' : undefined;
}

/** Returns the names in the headers of a tar or zip file. */
function membersOf(start: string): string[] {
  if (start.startsWith('PK\u0003\u0004'))
    return start
      .split('PK\u0003\u0004')
      .map((header) => header.slice(26, 26 + (header.codePointAt(22) ?? 0)));
  if (!start.startsWith('ustar', 257)) return [];
  return (start.match(/[^]{1,512}/g) ?? [])
    .filter((block) => block.startsWith('ustar', 257))
    .map((block) => block.slice(0, 100).split('\0')[0] ?? '');
}

/**
 * Returns what a `.git` folder gives away. Its objects have every tracked file, even one that the ignore file lists.
 * @param index the index as Latin-1, in which each path follows its length and ends with a zero byte
 * @param isAllowed whether the image may have a file anyway
 */
export function kindOfRepository(
  config: string,
  index: string,
  isAllowed: (path: string) => boolean,
): string | undefined {
  if (/:\/\/[^\s/:@]*:[^\s/@]+@|extraheader\s*=\s*authorization/i.test(config))
    return 'a repository with a login';
  const tracked = [...index.matchAll(/\0([^])([^\0]+)(?=\0)/g)]
    .filter(([, length = '', path = '']) => length.codePointAt(0) === path.length)
    .map(([, , path = '']) => path)
    .find((path) => kindByName(path) !== undefined && !isAllowed(path));
  return tracked && `a repository that has ${tracked}`;
}
