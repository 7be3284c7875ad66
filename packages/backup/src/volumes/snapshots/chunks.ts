/** Stores pieces of files under a name that follows from their content, so that each is uploaded once. */
import { createHash } from 'node:crypto';
import { sha256, shortDigest } from '@holdfast/base';
import { noteStreamed } from '@holdfast/base/files';
import { unlessDamaged, DamagedArchive, type Archive } from '../../archive/archive.ts';
import { compressed, damageBehind, decompressed } from '../../archive/sealing.ts';
import type { FileEntry } from '../files/file-entry.ts';
import { CHUNK_BYTES, CHUNK_ID, chunkName } from './snapshot-format.ts';

/**
 * With encryption, a name must not tell whether a known file is in the archive. Other keys give other names, so that a key which
 * was added opens every later snapshot completely.
 */
function saltOf({ keys: { identities, recipients } }: Archive): string {
  return recipients.length === 0 ? '' : sha256(JSON.stringify([identities[0], recipients.toSorted()]));
}

export function keysOf(archive: Archive): string {
  return shortDigest(saltOf(archive));
}

export interface ChunkTarget {
  readonly archive: Archive;
  /** Replaces a stored chunk that is damaged, which takes a download. */
  readonly repairs?: boolean | undefined;
  /** Is awaited before a chunk is looked for, so that retention can leave it alone. */
  readonly onChunk?: ((id: string) => Promise<unknown> | undefined) | undefined;
}

/**
 * @param stored the chunks that the archive is known to have
 * @returns its id
 */
export async function writeChunk(
  { archive, repairs = false, onChunk }: ChunkTarget,
  content: Buffer,
  stored?: ReadonlySet<string>,
): Promise<string> {
  const id = createHash('sha256').update(saltOf(archive)).update(content).digest('hex').slice(0, 40);
  const { store } = archive;
  await onChunk?.(id);
  if (stored?.has(id) === true) return id;
  if (await store.has(chunkName(id))) {
    if (!repairs || (await readChunk(archive, id).catch(unlessDamaged))?.equals(content) === true) return id;
    await store.remove(chunkName(id));
  }
  await store.create(chunkName(id), archive.sealed(compressed([content])));
  return id;
}

/** The caller must check a digest, because a truncated chunk may go unnoticed. */
export async function readChunk(archive: Archive, id: string): Promise<Buffer> {
  if (!CHUNK_ID.test(id)) throw new DamagedArchive(`${JSON.stringify(id)} is not the name of a chunk`);
  const parts: Buffer[] = [];
  try {
    for await (const part of decompressed(archive.opened(chunkName(id)))) parts.push(part);
  } catch (error) {
    const damage = damageBehind(error);
    throw damage === undefined ? error : archive.damaged(chunkName(id), damage);
  }
  return Buffer.concat(parts);
}

/** @throws DamagedArchive at the latest after the last chunk */
export async function* storedContent(archive: Archive, entry: FileEntry): AsyncGenerator<Buffer, void> {
  const { chunks = [] } = entry;
  const hash = createHash('sha256');
  for (const id of chunks) {
    const content = await readChunk(archive, id);
    hash.update(content);
    noteStreamed(content);
    yield content;
  }
  if (hash.digest('hex') !== entry.sha256)
    throw archive.damaged(
      chunkName(chunks[0] ?? ''),
      `${chunks.length > 1 ? 'or a later chunk of its file ' : ''}is truncated or altered`,
    );
}

export async function* inChunks(content: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer, void> {
  let held = [] as Uint8Array[];
  let size = 0;
  for await (const part of content) {
    noteStreamed(part);
    held.push(part);
    for (size += part.length; size >= CHUNK_BYTES; size -= CHUNK_BYTES) {
      const all = Buffer.concat(held);
      held = [all.subarray(CHUNK_BYTES)];
      yield all.subarray(0, CHUNK_BYTES);
    }
  }
  if (size > 0) yield Buffer.concat(held);
}
