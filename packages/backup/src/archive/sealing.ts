/** Compresses entries with zstd and encrypts objects with age, so that `age -d | zstd -d` opens them. Base backups use the zstd program. */
import { pipeline, Readable, type Transform } from 'node:stream';
import { ReadableStream } from 'node:stream/web';
import * as zlib from 'node:zlib';
import { errorCode, UserError } from '@holdfast/base';
import { ByteReader } from '@holdfast/base/files';
import type { ArchiveKeys } from './keys.ts';

type Bytes = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

const AGE_MAGIC = 'age-encryption.org/';
const CHUNK_BYTES = 64 * 1024;

/** None of the keys opens an object. */
export class WrongKey extends UserError {}

export function compressed(source: Bytes): AsyncIterable<Buffer> {
  const { ZSTD_c_compressionLevel: level, ZSTD_c_checksumFlag: checksum } = zlib.constants;
  return through(
    source,
    zlib.createZstdCompress({ chunkSize: CHUNK_BYTES, params: { [level]: 1, [checksum]: 1 } }),
  );
}

/** Returns what is wrong with the input of `decompressed`, if that is what an error is about. */
export function damageBehind(error: unknown): 'is truncated' | 'is altered' | undefined {
  if (errorCode(error) === 'Z_BUF_ERROR') return 'is truncated';
  return errorCode(error)?.startsWith('ZSTD_') === true ? 'is altered' : undefined;
}

/** Not every Node.js reports a stream that ends early, so the caller must check the size or a digest. */
export function decompressed(source: Bytes): AsyncIterable<Buffer> {
  return through(source, zlib.createZstdDecompress({ chunkSize: CHUNK_BYTES }));
}

/** An error of either stream destroys the transform, whose reader then throws it. */
function through(source: Bytes, transform: Transform): AsyncIterable<Buffer> {
  const input = source instanceof Readable ? source : Readable.from(source, { objectMode: false });
  return pipeline(input, transform, () => undefined);
}

/** Encrypts to the user's keys and to the installation's own, which restores and verifies without them. */
export async function* encrypted(
  source: Bytes,
  { identities, recipients }: ArchiveKeys,
): AsyncGenerator<Uint8Array, void> {
  const age = await import('age-encryption');
  const encrypter = new age.Encrypter();
  const own = await Promise.all(identities.slice(0, 1).map(age.identityToRecipient));
  for (const recipient of [...own, ...recipients]) encrypter.addRecipient(recipient);
  yield* (await encrypter.encrypt(
    ReadableStream.from(source) as never,
  )) as unknown as AsyncIterable<Uint8Array>;
}

/**
 * Passes an object that is not encrypted through, because `encrypt` may have changed since it was written.
 * @throws WrongKey
 */
export async function* decrypted(
  source: AsyncIterable<Uint8Array>,
  { identities }: ArchiveKeys,
): AsyncGenerator<Uint8Array, void> {
  const reader = new ByteReader(source);
  if ((await reader.peek(AGE_MAGIC.length)).toString('latin1') !== AGE_MAGIC) return yield* reader.rest();
  const decrypter = new (await import('age-encryption')).Decrypter();
  for (const identity of identities) decrypter.addIdentity(identity);
  const plain = await decrypter
    .decrypt(ReadableStream.from(reader.rest()) as never)
    .catch((error: unknown) => {
      throw String(error).includes('no identity matched') ? new WrongKey('no key opens it') : error;
    });
  yield* plain as unknown as AsyncIterable<Uint8Array>;
}
