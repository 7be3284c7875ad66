/** Streams the SQL in a dump file. The format is recognized by its first bytes, so a name or a pipe makes no difference. */
import { pipeline, Readable, type Transform } from 'node:stream';
import * as zlib from 'node:zlib';
import { ByteReader } from '../../base/byte-reader.ts';
import { errorCode, messageOf } from '../../base/errors.ts';
import { DumpProblem } from './dump-problem.ts';

const OPTIONS = { chunkSize: 256 * 1024 };
const MAGIC_BYTES = 6;

/** A zstd file starts with a frame, or with a skippable frame as pzstd writes them. */
const ZSTD = /^(?:28b52ffd|5.2a4d18)/;

/** Other formats by their first bytes in hex, with the command that unpacks them. One without a command has no SQL for MariaDB. */
const OTHER_FORMATS: readonly (readonly [magic: RegExp, name: string, command?: string])[] = [
  [/^504b0304/, 'a zip file', 'unzip -p'],
  [/^425a68/, 'a bzip2 file', 'bzip2 -dc'],
  [/^fd377a585a00/, 'an xz file', 'xz -dc'],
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
  try {
    const reader = new ByteReader(await decompressed(new ByteReader(source)));
    await requireSql(reader);
    for await (const chunk of await withoutMark(reader, note)) yield chunk.toString('latin1');
  } catch (error) {
    if (!/^(?:Z_|ZSTD_|ERR_ENCODING)/.test(errorCode(error) ?? '')) throw error;
    throw new DumpProblem(`the file is damaged or cut off (${messageOf(error)}). Copy or create it again`);
  }
}

async function decompressed(reader: ByteReader): Promise<AsyncIterable<Buffer>> {
  const magic = (await reader.peek(MAGIC_BYTES)).toString('hex');
  if (magic.startsWith('1f8b')) return through(reader.rest(), zlib.createGunzip(OPTIONS));
  if (ZSTD.test(magic)) return zstdFrames(reader);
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

/** Node.js decompresses only one frame, but parallel compressors write many, and so does `cat`. */
async function* zstdFrames(reader: ByteReader): AsyncGenerator<Buffer, void> {
  if (typeof zlib.createZstdDecompress !== 'function')
    throw unsupported('zstd needs Node.js 22.15 or newer', 'zstd -dc');
  while ((await reader.peek(1)).length > 0) {
    const isSkippable = (await reader.peek(1)).readUInt8() >> 4 === 5;
    if (isSkippable) await exactly(reader, (await exactly(reader, 8)).readUInt32LE(4));
    else yield* through(zstdFrame(reader), zlib.createZstdDecompress(OPTIONS));
  }
}

/** Yields the bytes of one frame (RFC 8878, 3.1.1). */
async function* zstdFrame(reader: ByteReader): AsyncGenerator<Buffer, void> {
  const start = await exactly(reader, 5);
  const flags = start.readUInt8(4);
  const isSingleSegment = (flags >> 5) & 1;
  const dictionaryBytes = [0, 1, 2, 4][flags & 3] ?? 0;
  const sizeBytes = [isSingleSegment, 2, 4, 8][flags >> 6] ?? 0;
  yield Buffer.concat([start, await exactly(reader, 1 - isSingleSegment + dictionaryBytes + sizeBytes)]);
  for (let isLast = false; !isLast;) {
    const header = await exactly(reader, 3);
    const block = header.readUIntLE(0, 3);
    const isRunOfOneByte = ((block >> 1) & 3) === 1;
    isLast = (block & 1) === 1;
    const checksumBytes = isLast ? flags & 4 : 0;
    yield Buffer.concat([header, await exactly(reader, (isRunOfOneByte ? 1 : block >> 3) + checksumBytes)]);
  }
}

async function exactly(reader: ByteReader, size: number): Promise<Buffer> {
  const bytes = await reader.take(size);
  if (bytes.length === size) return bytes;
  throw Object.assign(new Error('unexpected end of file'), { code: 'Z_BUF_ERROR' });
}

async function withoutMark(reader: ByteReader, note: (text: string) => void): Promise<AsyncIterable<Buffer>> {
  const start = (await reader.peek(3)).toString('hex');
  if (start === 'efbbbf') await reader.take(3);
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[start.slice(0, 4)];
  if (encoding === undefined) return reader.rest();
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
