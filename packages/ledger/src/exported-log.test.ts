import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { openCheckpoint, parseCheckpoint } from './checkpoint.ts';
import { readExport } from './exported-log.ts';
import { LogCheck } from './log-check.ts';
import { SAMPLE_PUBLIC_KEY, sampleCheckpoint, sampleEntries } from '../test/sample-log.ts';

const logs = fc
  .array(fc.string({ unit: 'binary', maxLength: 12 }), { minLength: 1, maxLength: 5 })
  .map(sampleEntries);
const entries = sampleEntries(['-1200 for ann', '', 'Müller "🦉" \uFFFD: \\']);
const exported = (list: readonly unknown[]) => list.map((entry) => `${JSON.stringify(entry)}\n`).join('');

async function verify(file: string | Buffer, checkpoint = sampleCheckpoint(entries)) {
  const check = new LogCheck([parseCheckpoint(checkpoint)]);
  await readExport([Buffer.from(file)], check);
  check.finish();
  return check;
}

async function assertFails(file: string | Buffer, checkpoint?: string) {
  assert.notDeepEqual((await verify(file, checkpoint)).problems, [], file.toString());
}

test('an export passes however it was saved', async () => {
  const text = exported(entries);
  const utf16 = Buffer.from(`\uFEFF${text}`, 'utf16le');
  const reordered = exported(entries.map((entry) => Object.fromEntries(Object.entries(entry).toReversed())));
  for (const file of [
    text,
    text.trimEnd(),
    `\uFEFF${text}\n\n`,
    text.replaceAll('\n', '\r\n'),
    utf16,
    Buffer.from(utf16).swap16(),
    reordered,
  ]) {
    const { problems, size } = await verify(file);
    assert.deepEqual([problems, size], [[], 3]);
  }
});

test('a change of any bit of an export fails', async () => {
  const file = Buffer.from(exported(entries));
  const checkpoint = sampleCheckpoint(entries);
  for (let bit = 0; bit < file.length * 8; bit += 1) {
    const changed = Buffer.from(file);
    changed.writeUInt8(file.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3);
    await assertFails(changed, checkpoint);
  }
});

test('a byte that is replaced, inserted or removed fails, unless the JSON means the same', async () => {
  const edits = fc.tuple(fc.nat(), fc.integer({ min: 0, max: 1 }), fc.uint8Array({ maxLength: 1 }));
  await fc.assert(
    fc.property(logs, edits, async (log, [place, removed, inserted]) => {
      const file = Buffer.from(exported(log));
      const at = place % file.length;
      const changed = Buffer.concat([file.subarray(0, at), inserted, file.subarray(at + removed)]);
      if ((await verify(changed, sampleCheckpoint(log))).problems.length > 0) return;
      const lines = new TextDecoder('utf-8', { fatal: true }).decode(changed).split('\n');
      assert.deepEqual(
        lines.filter((line) => line.trim() !== '').map((line) => JSON.parse(line) as unknown),
        log,
      );
    }),
    { numRuns: 500 },
  );
});

test('any other value of a field fails, and so does a field that is missing or added', async () => {
  const fields = fc.constantFrom('seq', 'time', 'key', 'payload', 'salt', 'hash', 'amount');
  const changes = fc.oneof(
    fc.jsonValue().map((value) => () => value),
    fc.constantFrom<(old: unknown) => unknown>(
      () => undefined,
      () => null,
      (old) => [old],
      String,
      (old) => String(old).toUpperCase(),
      (old) => `${String(old)}\n`,
    ),
  );
  await fc.assert(
    fc.property(logs, fc.nat(), fields, changes, async (log, place, field, change) => {
      const changed = log.map((entry, at) =>
        at === place % log.length ? { ...entry, [field]: change(Object(entry)[field]) } : entry,
      );
      fc.pre(!isDeepStrictEqual(exported(changed), exported(log)));
      await assertFails(exported(changed), sampleCheckpoint(log));
    }),
    { numRuns: 500 },
  );
});

test('forgeries that keep the hashed bytes fail', async () => {
  const [first = assert.fail(), second, third = assert.fail()] = entries;
  const forged = [
    { payload: '+9999 for bob', salt: null },
    { payload: '1200 for ann', salt: `${first.salt}-` },
    { payload: `${first.salt?.slice(-1)}-1200 for ann`, salt: first.salt?.slice(0, -1) },
    { payload: null },
  ];
  for (const change of forged) await assertFails(exported([{ ...first, ...change }, second, third]));
  await assertFails(
    exported([first, second, { ...third, payload: third.payload?.replace('\uFFFD', '\uD800') }]),
  );
  await assertFails(exported(entries).replace('{', '{"payload":"+9999 for bob",'));
});

test('entries that are missing, repeated or in another order fail', async () => {
  const [first, second, third] = entries;
  for (const log of [
    [],
    [first, second],
    [first, third],
    [second, first, third],
    [first, first, second, third],
    [null, 7, []],
  ])
    await assertFails(exported(log));
});

test('erased entries and entries after the checkpoint are counted', async () => {
  const erased = entries.map((entry) => (entry.seq === 1 ? { ...entry, payload: null, salt: null } : entry));
  const check = await verify(exported(erased), sampleCheckpoint(entries.slice(0, 2)));
  assert.deepEqual([check.problems, check.erased, check.signedSize, check.size], [[], 1, 2, 3]);
});

test('a change of any bit of a checkpoint is refused', () => {
  const note = Buffer.from(sampleCheckpoint(entries));
  for (let bit = 0; bit < note.length * 8; bit += 1) {
    const changed = Buffer.from(note);
    changed.writeUInt8(note.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3);
    assert.throws(() => openCheckpoint(changed.toString(), SAMPLE_PUBLIC_KEY), changed.toString());
  }
});
