/** Writes and reads a ustar archive of small regular files with short ASCII names. Pure. */

const BLOCK = 512;
/** The offsets of a header's fields. */
const AT = { mode: 100, size: 124, checksum: 148, type: 156, magic: 257 } as const;

export function toTar(files: ReadonlyMap<string, Buffer>): Buffer[] {
  const blocks = [...files].flatMap(([name, content]) => [
    headerOf(name, content.length),
    content,
    Buffer.alloc(padding(content.length)),
  ]);
  return [...blocks, Buffer.alloc(2 * BLOCK)];
}

function headerOf(name: string, size: number): Buffer {
  const header = Buffer.alloc(BLOCK);
  header.write(name);
  header.write('0000600', AT.mode);
  header.write(size.toString(8).padStart(11, '0'), AT.size);
  header.write('0', AT.type);
  header.write('ustar\u000000', AT.magic);
  header.fill(' ', AT.checksum, AT.type);
  const checksum = header.reduce((sum, byte) => sum + byte, 0);
  header.write(`${checksum.toString(8).padStart(6, '0')}\0`, AT.checksum);
  return header;
}

/** Stops at the first file that is incomplete. */
export function fromTar(tar: Buffer): Map<string, Buffer> {
  const files = new Map<string, Buffer>();
  for (let at = 0; ;) {
    const text = (offset: number, length: number): string =>
      tar.toString('latin1', at + offset, at + offset + length).replace(/\0.*/s, '');
    const size = Number.parseInt(text(AT.size, 12), 8);
    const end = at + BLOCK + size;
    if (!(size >= 0 && end <= tar.length)) return files;
    files.set(text(0, AT.mode), tar.subarray(at + BLOCK, end));
    at = end + padding(size);
  }
}

function padding(size: number): number {
  return (BLOCK - (size % BLOCK)) % BLOCK;
}
