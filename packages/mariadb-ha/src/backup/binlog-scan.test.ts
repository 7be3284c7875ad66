import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import * as fc from 'fast-check';
import { logFileStart, transaction } from '@holdfast/backup/testing/made-up-log';
import { EventSplitter, TransactionTracker } from './binlog-events.ts';
import { noteUnloggedStart } from './binlog-files.ts';
import { firstPosition, lastPosition, locate, scan } from './binlog-scan.ts';

const parent = mkdtempSync(join(tmpdir(), 'holdfast-binlog-'));
after(() => rmSync(parent, { recursive: true }));

/** Each file has its rows, one transaction each, and then the first bytes of one that a crash has cut off, and zeros. */
function dataWith(files: readonly (readonly string[])[], torn = 0, zeros = 0): string {
  const data = mkdtempSync(join(parent, 'data-'));
  let sequence = 0;
  const names = files.map((rows, index) => {
    const parts = [logFileStart(sequence), ...rows.map((row) => transaction((sequence += 1), row))];
    const name = `binlog.00000${index + 1}`;
    writeFileSync(
      join(data, name),
      Buffer.concat([...parts, transaction(sequence + 1, 'torn').subarray(0, torn), Buffer.alloc(zeros)]),
    );
    return `./${name}\n`;
  });
  writeFileSync(join(data, 'binlog.index'), names.join(''));
  return data;
}

test('events are the same however their stream is cut', async () => {
  const bytes = Buffer.concat([transaction(1, 'a'), transaction(2, 'b'.repeat(100))]);
  await fc.assert(
    fc.property(fc.array(fc.nat(bytes.length)), (places) => {
      const cuts = [0, ...places.toSorted((a, b) => a - b)];
      const splitter = new EventSplitter();
      const events = cuts.flatMap((at, index) => splitter.push(bytes.subarray(at, cuts[index + 1])));
      assert.deepEqual(events, new EventSplitter().push(bytes));
      assert.equal(events.length, 10);
    }),
  );
});

test('a large row is passed on in fragments, and has the fingerprint that it would have in one piece', async () => {
  const row = 'large'.repeat(200_000);
  const bytes = Buffer.concat([transaction(1, row), transaction(2, 'b')]);
  const prints = [row, 'b'].map((one) => createHash('sha256').update(one).digest('hex').slice(0, 16));
  const nearEnd = fc.nat(250).map((distance) => bytes.length - distance);
  await fc.assert(
    fc.property(fc.array(fc.oneof(fc.nat(bytes.length), nearEnd)), (places) => {
      const regular = Array.from({ length: 20 }, (_, index) => index * 100_000);
      const cuts = [...regular, ...places].toSorted((a, b) => a - b);
      const splitter = new EventSplitter();
      const tracker = new TransactionTracker();
      const events = cuts.flatMap((at, index) => splitter.push(bytes.subarray(at, cuts[index + 1])));
      assert.ok(Buffer.concat(events).equals(bytes) && events.every(({ length }) => length < 400_000));
      const ended = events.map((event) => tracker.add(event)).filter((found) => found?.isLast);
      assert.deepEqual(
        ended.map((found) => found?.transaction.fingerprint()),
        prints,
      );
    }),
    { numRuns: 30 },
  );
});

test('a scan continues at any position, across files and crashes, and stops at its limit', async () => {
  const files = fc.array(fc.array(fc.stringMatching(/^[a-z]{1,9}$/), { maxLength: 4 }), {
    minLength: 1,
    maxLength: 4,
  });
  // The zeros may also begin within the commit of the transaction that was cut off.
  const ends = fc.tuple(fc.nat(transaction(1, 'torn').length - 5), fc.constantFrom(0, 10, 5_000));
  await fc.assert(
    fc.property(files, ends, fc.nat(), fc.nat(), async (rows, [torn, zeros], one, other) => {
      const all = rows.flat();
      const [from = 0, to = 0] = [one, other].map((n) => n % (all.length + 1)).toSorted((a, b) => a - b);
      const data = dataWith(rows, torn, zeros);
      const position = (await lastPosition(data, { sequence: from })) ?? assert.fail();
      const read = await scan(data, position, (await locate(data, position)) ?? assert.fail(), {
        sequence: to,
      });
      assert.deepEqual(
        Buffer.concat(
          (read ?? assert.fail()).batches.map(({ content }) => Buffer.from(content as string, 'base64')),
        ),
        Buffer.concat(all.map((row, index) => transaction(index + 1, row)).slice(from, to)),
      );
    }),
    { numRuns: 100 },
  );
});

test('zeros in place of committed transactions are never skipped, and the log then begins after their file', async () => {
  const data = dataWith([['a', 'b', 'c'], ['d']]);
  const position = (await lastPosition(data, { sequence: 1 })) ?? assert.fail();
  const cursor = (await locate(data, position)) ?? assert.fail();
  const path = join(data, cursor.file);
  const { length } = readFileSync(path);
  writeFileSync(path, readFileSync(path).fill(0, length - 6));
  const committed = { file: cursor.file, offset: length };
  await assert.rejects(scan(data, position, cursor, { sequence: 9, committed }), /0-1-3 ends in zeros/);
  await assert.rejects(scan(data, position, cursor, { sequence: 9 }), /lacks transactions up to 0-1-3/);
  assert.equal(await scan(data, position, cursor, { sequence: 9 }), undefined);
  assert.equal((await firstPosition(data, { sequence: 9 }))?.gtid, '0-1-4');
});

test('damage in the last log is not taken for its end while anything but zeros follows', async () => {
  const data = dataWith([['a', 'b', 'c']]);
  const position = (await lastPosition(data, { sequence: 1 })) ?? assert.fail();
  const cursor = (await locate(data, position)) ?? assert.fail();
  const path = join(data, cursor.file);
  const whole = readFileSync(path);
  const end = cursor.offset + transaction(2, 'b').length;
  for (const begin of [cursor.offset, end - 6]) {
    writeFileSync(path, Buffer.from(whole).fill(0, begin, end));
    await assert.rejects(scan(data, position, cursor, { sequence: 9 }), /the binary log is corrupt/);
    await assert.rejects(lastPosition(data, { sequence: 9 }), /the binary log is corrupt/);
  }
});

test('another history with the same GTID does not continue a position', async () => {
  const position = (await lastPosition(dataWith([['a', 'b']]), { sequence: 2 })) ?? assert.fail();
  assert.equal((await locate(dataWith([['a'], ['b', 'c']]), position))?.file, 'binlog.000002');
  assert.equal(await locate(dataWith([['a', 'other', 'c']]), position), undefined);
});

test('a log does not continue across a time in which the server wrote none', async () => {
  const data = dataWith([['a']]);
  const position = (await lastPosition(data, { sequence: 1 })) ?? assert.fail();
  await noteUnloggedStart(data);
  assert.equal(await locate(data, position), undefined);
});
