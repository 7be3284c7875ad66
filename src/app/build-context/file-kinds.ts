/** Tells from a file's path and first bytes whether it holds secrets or a database's rows. Pure. */
import { posix } from 'node:path';

const ENV_FILE = /^\.env|\.env$/;
const ENV_TEMPLATE = /(^|[._-])(example|sample|template|dist|defaults|schema)([._-]|$)/i;
const KEY_STORE = /\.(p12|pfx|jks|keystore|ppk)$|^(master|production|staging)\.key$/;
/** A header alone is also in code that parses keys, so the key's own text must follow. JSON has the line break as an escape. */
const PRIVATE_KEY = /PRIVATE KEY( BLOCK)?-----(\s|\\[rn])+[A-Za-z\d+/]|AGE-SECRET-KEY-(PQ-)?1[\dA-Z]{16}/;

const PACKED_DUMP = /\.(sql\.(gz|zst|bz2|xz|zip|7z|age|gpg)|[mx]bstream(\.\w+)?)$/i;
const BINARY_DUMP = /^(XBSTCK01|PGDMP|REDIS\d{4}|\u00FEbin)/;
/** tar and zip have the names of their members in clear. */
const BUNDLE = /^(PK|[^]{257}ustar)/;
const BUNDLED_DATA = /\.holdfast\/|\barchive\.json|\.mbstream|\blog\/\d{6,}\/|\bibdata1|\.env(?![\w.-])/;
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
  if (BUNDLE.test(start) && BUNDLED_DATA.test(start)) return 'a backup';
  // Each sign alone is also found in a schema file or in seed data.
  const signs = [DUMP_HEADER.test(start), DUMP_NAME.test(path), ROWS.test(start)];
  return BINARY_DUMP.test(start) || signs.filter(Boolean).length > 1 ? 'a database dump' : undefined;
}
