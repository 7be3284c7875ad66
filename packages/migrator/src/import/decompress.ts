/** Streams the SQL in a dump file. The format is recognized by its first bytes, so a name or a pipe makes no difference. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { pipeline, Readable, type Transform } from 'node:stream';
import { text } from 'node:stream/consumers';
import { createGunzip } from 'node:zlib';
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { errorCode, messageOf, OperationError } from '@holdfast/base';
import { ByteReader } from '@holdfast/base/files';
import { requireProgram } from '@holdfast/base/processes';
import { DumpProblem } from './dump-problem.ts';

const OPTIONS = { chunkSize: 256 * 1024 };
const MAGIC_BYTES = 6;
const UTF8_MARK_BYTES = 3;

/** A zstd file starts with a frame, or with a skippable frame as pzstd writes them. */
const ZSTD = /^(?:28b52ffd|5.2a4d18)/;

const XZ = 'fd377a585a00';

/** Other formats by their first bytes in hex, with the command that unpacks them. One without a command has no SQL for MariaDB. */
const OTHER_FORMATS: readonly (readonly [magic: RegExp, name: string, command?: string])[] = [
  [/^504b0304/, 'a zip file', 'unzip -p'],
  [/^425a68/, 'a bzip2 file', 'bzip2 -dc'],
  [/^04224d18/, 'an lz4 file', 'lz4 -dc'],
  [/^377abcaf271c/, 'a 7z file', '7z x -so'],
  [/^526172211a07/, 'a RAR file', 'unrar p -inul'],
  [/^1f8b/, 'compressed twice', 'gzip -dc'],
  [/^.{514}7573746172(?:00|202000)/, 'a tar archive', 'tar -xOf'],
  [/^58425354434b/, 'a physical backup of mariadb-backup or XtraBackup'],
  [/^53514c69746520666f726d6174/, 'an SQLite database'],
  [/^5047444d50/, 'a dump of PostgreSQL'],
];
/** This includes the mark in a tar header. */
const HEADER_BYTES = 265;

/**
 * Yields the SQL as byte strings, without a byte order mark.
 * @throws DumpProblem for a damaged file or an unsupported format
 */
export async function* dumpText(
  source: AsyncIterable<Buffer>,
  note: (text: string) => void,
): AsyncGenerator<string, void> {
  const finished = new AbortController();
  try {
    const reader = new ByteReader(await decompressed(new ByteReader(source), finished.signal));
    await requireSql(reader);
    for await (const chunk of await withoutMark(reader, note)) yield chunk.toString('latin1');
  } catch (error) {
    if (!/^(?:Z_|ERR_ENCODING)/.test(errorCode(error) ?? '')) throw error;
    throw damaged(messageOf(error));
  } finally {
    finished.abort();
  }
}

async function decompressed(reader: ByteReader, signal: AbortSignal): Promise<AsyncIterable<Buffer>> {
  const magic = (await reader.peek(MAGIC_BYTES)).toString('hex');
  if (magic.startsWith('1f8b')) return through(reader.rest(), createGunzip(OPTIONS));
  if (ZSTD.test(magic)) return throughProgram('zstd', reader.rest(), signal);
  if (magic === XZ) return throughProgram('xz', reader.rest(), signal);
  return reader.rest();
}

async function requireSql(reader: ByteReader): Promise<void> {
  const start = (await reader.peek(HEADER_BYTES)).toString('hex');
  const [, name, command] = OTHER_FORMATS.find(([magic]) => magic.test(start)) ?? [];
  if (command !== undefined) throw unsupported(`this is ${name}`, command);
  if (name !== undefined)
    throw new DumpProblem(`this is ${name}. An import needs an SQL dump of MariaDB or MySQL`);
}

function unsupported(what: string, command: string): DumpProblem {
  return new DumpProblem(`${what}. Unpack it on the way: ${command} FILE | holdfast database import -`);
}

/** An error of either stream destroys the transform, whose reader then throws it. */
function through(source: AsyncIterable<Buffer>, transform: Transform): AsyncIterable<Buffer> {
  return pipeline(Readable.from(source, { objectMode: false }), transform, () => undefined);
}

/** Node.js lacks xz. Of zstd it decompresses only one frame, but parallel compressors write many, and so does `cat`. So this runs the program. */
async function* throughProgram(
  name: 'zstd' | 'xz',
  source: AsyncIterable<Buffer>,
  signal: AbortSignal,
): AsyncGenerator<Buffer, void> {
  const child = spawn(requireProgram(name, process.env['PATH'] ?? ''), ['-dc'], { signal });
  const ended = Promise.all([once(child, 'close'), text(child.stderr)]);
  ended.catch(() => undefined);
  const input = Readable.from(source, { objectMode: false });
  input.on('error', (error) => child.stdout.destroy(error));
  // If it stops reading, its exit code says why.
  input.pipe(child.stdin).on('error', () => undefined);
  // Output that nobody reads would keep the process from exiting.
  signal.addEventListener('abort', () => [input, child.stdout].forEach((stream) => stream.destroy()));
  yield* child.stdout as AsyncIterable<Buffer>;
  const [, complaint] = await ended;
  if (child.exitCode === null) throw new OperationError(`${name} was stopped by ${child.signalCode}`);
  if (child.exitCode !== 0) throw damaged(complaint.replace(/^.*stdin\S*\s*:?/, '').trim());
}

function damaged(reason: string): DumpProblem {
  return new DumpProblem(`the file is damaged or cut off (${reason}). Copy or create it again`);
}

/** Without a byte order mark, a dump is passed on as bytes: it names its own character sets, and may have binary data. */
async function withoutMark(reader: ByteReader, note: (text: string) => void): Promise<AsyncIterable<Buffer>> {
  const encoding = getBOMEncoding(await reader.peek(UTF8_MARK_BYTES));
  if (encoding === 'utf-8') await reader.take(UTF8_MARK_BYTES);
  if (encoding === null || encoding === 'utf-8') return reader.rest();
  note(
    'The file is in UTF-16, and was read as text. If the > of PowerShell wrote it, that may have damaged binary data ' +
      'and non-ASCII text: check them, or dump again with --result-file.',
  );
  return asUtf8(reader.rest(), encoding);
}

async function* asUtf8(chunks: AsyncIterable<Buffer>, encoding: string): AsyncGenerator<Buffer, void> {
  const decoder = new TextDecoder(encoding, { fatal: true });
  for await (const chunk of chunks) yield Buffer.from(decoder.decode(chunk, { stream: true }));
  yield Buffer.from(decoder.decode());
}
