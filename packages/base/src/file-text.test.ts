import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileText } from './file-text.ts';

test('a file is the same text however an editor saved it, and no other text where that is unknown', () => {
  const text = 'päss\r\n';
  const utf16 = Buffer.from(`\uFEFF${text}`, 'utf16le');
  for (const content of [text, `\uFEFF${text}`].map((saved) => Buffer.from(saved)).concat(utf16))
    assert.equal(fileText(content), text);
  assert.equal(fileText(Buffer.from(utf16).swap16()), text);
  assert.equal(fileText(Buffer.from(text, 'latin1')), undefined);
  assert.equal(fileText(utf16.subarray(0, 5)), undefined);
  assert.equal(fileText(Buffer.alloc(0)), '');
});
