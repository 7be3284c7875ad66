import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  SAMPLE_PUBLIC_KEY as KEY,
  sampleCheckpoint,
  sampleEntries,
  sampleProofs,
} from '../test/sample-log.ts';
import { LedgerProofError, verifyConsistency, verifyInclusion } from './client/index.ts';

const entries = sampleEntries(['a', 'b', '-c', 'd', 'e', 'f', 'g']);
const checkpoint = sampleCheckpoint(entries);
const encoded = (hashes: readonly Buffer[]) => hashes.map((hash) => hash.toString('base64'));

test('an inclusion proof holds for its own receipt and payload only', async () => {
  const { payload, salt, ...fields } = entries[2] ?? assert.fail();
  const receipt = { log: 'transfers', ...fields };
  const proof = { receipt, checkpoint, path: encoded(await sampleProofs(entries).inclusion(2, 7)) };
  assert.equal(verifyInclusion(proof, KEY, { payload, salt }).size, 7);
  const others: object[] = [
    { log: 'other' },
    { seq: 4 },
    { seq: '3' },
    { key: 'other' },
    { time: [fields.time] },
  ];
  const wrong = [
    ...others.map((other) => ({ ...proof, receipt: { ...receipt, ...other } })),
    { ...proof, path: proof.path.slice(1) },
    { ...proof, path: proof.path.map((hash) => `${hash}!`) },
    { ...proof, checkpoint: checkpoint.replace('\n7\n', '\n8\n') },
  ];
  for (const one of wrong) assert.throws(() => verifyInclusion(one, KEY), LedgerProofError);
  for (const content of [
    { payload: 'c', salt: `${salt}-` },
    { payload: 'x', salt: null },
    { payload: null, salt: null },
  ])
    assert.throws(() => verifyInclusion(proof, KEY, content), /the payload is not that of entry 3/);
});

test('a consistency proof does not join two histories', async () => {
  const proof = { checkpoint, path: encoded(await sampleProofs(entries).consistency(3, 7)) };
  assert.equal(verifyConsistency(sampleCheckpoint(entries.slice(0, 3)), proof, KEY).size, 7);
  const fork = sampleCheckpoint(sampleEntries(['a', 'b', 'x']));
  assert.throws(() => verifyConsistency(fork, proof, KEY), LedgerProofError);
});
