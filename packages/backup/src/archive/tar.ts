/** Writes and reads a tar archive of small regular files. The library is loaded only once entries are merged. */
import { buffer } from 'node:stream/consumers';

export async function toTar(files: ReadonlyMap<string, Buffer>): Promise<Buffer> {
  const archive = (await import('tar-stream')).default.pack();
  // With a fixed time, a merge that is repeated gives the same bytes.
  for (const [name, content] of files) archive.entry({ name, mode: 0o600, mtime: new Date(0) }, content);
  archive.finalize();
  return buffer(archive);
}

/** Stops at the first file that is incomplete or has a damaged header. */
export async function fromTar(tar: Buffer): Promise<Map<string, Buffer>> {
  const archive = (await import('tar-stream')).default.extract();
  const files = new Map<string, Buffer>();
  archive.end(tar);
  try {
    for await (const file of archive) files.set(file.header.name, await buffer(file));
  } catch {
    // The caller finds the remaining entries missing, and reports that as damage.
  }
  return files;
}
