import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UserError } from '@holdfast/base';
import { openCheckpoint, openNote, signCheckpoint, signingKey, verifierKey } from './checkpoint.ts';

/** The example from https://c2sp.org/signed-note, which another implementation signed. */
const VERIFIER = 'PeterNeumann+c74f20a3+ARpc2QcUPDhMQegwxbzhKqiBfsVkmqq/LDE4izWy10TW';
const NOTE = `If you think cryptography is the answer to your problem,
then you don't know what your problem is.

— PeterNeumann x08go/ZJkuBS9UG/SffcvIAQxVBtiFupLLr8pAcElZInNIuGUgYN1FFYC2pZSNXgKvqfqdngotpRZb6KE6RyyBwJnAM=
`;

test('a note from another implementation is verified', () => {
  assert.equal(openNote(NOTE, VERIFIER), NOTE.slice(0, NOTE.indexOf('\n\n') + 1));
  assert.throws(() => openNote(NOTE.replace('problem', 'poem'), VERIFIER), /not signed by PeterNeumann/);
});

const key = signingKey(Buffer.alloc(32, 7).toString('base64url'));
const checkpoint = { origin: 'shop/orders', size: 12, root: Buffer.alloc(32, 1) };

test('a checkpoint says what was signed', () => {
  const note = signCheckpoint(checkpoint, key);
  assert.match(note, /^shop\/orders\n12\nAQEB[A-Za-z0-9+/]+=\n\n— shop\/orders [A-Za-z0-9+/]+=*\n$/);
  assert.deepEqual(openCheckpoint(note, verifierKey('shop/orders', key)), checkpoint);
});

test('a checkpoint that is altered, for another log or signed by another key is rejected', () => {
  const note = signCheckpoint(checkpoint, key);
  const verifier = verifierKey('shop/orders', key);
  const other = signingKey(Buffer.alloc(32, 8).toString('base64url'));
  const refused = (text: string, by: string): void =>
    assert.throws(() => openCheckpoint(text, by), UserError, text);
  refused(note.replace('\n12\n', '\n11\n'), verifier);
  refused(note, verifierKey('shop/orders', other));
  refused(note, verifierKey('shop/others', key));
  refused(note.replace(/\n\n—[^]*/, '\n'), verifier);
  refused(signCheckpoint({ ...checkpoint, origin: 'shop/others' }, key), verifier);
});
