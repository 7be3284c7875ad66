import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { constants, gzipSync, zstdCompressSync } from 'node:zlib';
import * as fc from 'fast-check';
import { dumpText } from './decompress.ts';

async function read(file: Buffer, size = 7, notes: string[] = []): Promise<Buffer> {
  const chunks = Array.from({ length: Math.ceil(file.length / size) }, (_, index) =>
    file.subarray(index * size, (index + 1) * size),
  );
  const parts = await Readable.from(dumpText(Readable.from(chunks), (note) => notes.push(note))).toArray();
  return Buffer.from(parts.join(''), 'latin1');
}

/** Most runs start a process. */
const RUNS = { numRuns: 30 };
const SKIPPABLE = Buffer.from('502a4d1802000000abcd', 'hex');
const checked = (bytes: Buffer): Buffer =>
  zstdCompressSync(bytes, { params: { [constants.ZSTD_c_checksumFlag]: 1 } });
const FORMATS: readonly ((bytes: Buffer) => Buffer)[] = [
  (bytes) => gzipSync(bytes),
  (bytes) => zstdCompressSync(bytes),
  (bytes) => Buffer.concat([SKIPPABLE, checked(bytes)]),
];
const content = fc
  .uint8Array({ maxLength: 400, size: 'max' })
  .map((bytes) => Buffer.concat([Buffer.from('-- '), bytes]));

test('plain, gzip and zstd files give the same bytes, also when several were concatenated', async () => {
  const format = fc.constantFrom(...FORMATS, (bytes: Buffer) => bytes);
  await fc.assert(
    fc.property(
      fc.array(content, { maxLength: 3 }),
      format,
      fc.integer({ min: 1, max: 300 }),
      async (parts, pack, size) => {
        assert.deepEqual(await read(Buffer.concat(parts.map(pack)), size), Buffer.concat(parts));
      },
    ),
    RUNS,
  );
  const blocks = Buffer.alloc(500_000, 'x');
  assert.deepEqual(await read(checked(blocks)), blocks);
});

test('a compressed file that is cut off or altered is rejected', async () => {
  await fc.assert(
    fc.property(content, fc.constantFrom(...FORMATS), fc.integer({ min: 1, max: 7 }), (bytes, pack, lost) =>
      assert.rejects(read(pack(bytes).subarray(0, -lost)), /damaged or cut off/),
    ),
    RUNS,
  );
  for (const file of [gzipSync('SELECT 1;'), checked(Buffer.from('SELECT 1;'))])
    await assert.rejects(read(file.fill(0, 12, 13)), /damaged or cut off/);
});

test('a source that fails within a zstd file keeps its own error', async () => {
  async function* failing(): AsyncGenerator<Buffer, void> {
    yield zstdCompressSync('SELECT 1;');
    throw new Error('the connection was lost');
  }
  await assert.rejects(
    Readable.from(dumpText(failing(), () => undefined)).toArray(),
    /the connection was lost/,
  );
});

test('a byte order mark is dropped, and UTF-16 is converted with a warning', async () => {
  const text = "DO 'Zoë 🐙';";
  assert.equal(String(await read(gzipSync(`\uFEFF${text}`))), text);
  const little = Buffer.from(`\uFEFF${text}`, 'utf16le');
  for (const file of [little, Buffer.from(little).swap16()]) {
    const notes: string[] = [];
    assert.equal(String(await read(file, 3, notes)), text);
    assert.match(notes.join(), /UTF-16/);
  }
});

test('another archive is rejected with the command that unpacks it', async () => {
  await assert.rejects(read(Buffer.from('PK\x03\x04rest')), /unzip -p FILE \| holdfast database import -/);
  const tar = execFileSync('tar', ['-czf', '-', '-C', import.meta.dirname, 'decompress.ts']);
  await assert.rejects(read(tar), /tar -xOf FILE/);
  await assert.rejects(read(zstdCompressSync(`PK\x03\x04${'x'.repeat(9_000_000)}`)), /a zip file/);
  await assert.rejects(read(gzipSync('SQLite format 3\0')), /an SQLite database/);
});
