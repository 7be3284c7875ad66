import assert from 'node:assert/strict';
import { test } from 'node:test';
import { secretValue } from './secrets.ts';

test('a single line loses its line break, and a longer text or binary data keeps every byte', () => {
  for (const text of ['a b', 'a b\n', 'a b\r\n'])
    assert.equal(secretValue(Buffer.from(text)).toString(), 'a b');
  for (const input of [Buffer.from('one\ntwo\n'), Buffer.from([0xff, 0x0a])])
    assert.deepEqual(secretValue(input), input);
  for (const text of ['', '\n'])
    assert.throws(() => secretValue(Buffer.from(text)), /standard input is empty/);
});
