import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lockFinding } from './lock-finding.ts';

const altered = ['big'];
const sizes = new Map([['big', { rows: 5_000_000, bytes: 2 ** 30 }]]);

test('an instant change has no finding, and neither has an online index build', () => {
  assert.equal(lockFinding({ algorithm: 'instant', blocksWrites: false }, { altered, sizes }), undefined);
  assert.equal(lockFinding({ algorithm: 'nocopy', blocksWrites: false }, { altered, sizes }), undefined);
  assert.equal(lockFinding({ blocksWrites: false }, { altered, sizes }), undefined);
});

test('copying a large table is an error with its time and disk use, and copying a small one is not', () => {
  const trial = { algorithm: 'copy', blocksWrites: true } as const;
  assert.deepEqual(lockFinding(trial, { altered, sizes }), {
    rule: 'copies-table',
    severity: 'error',
    message:
      'the table is copied, and the application cannot write to it meanwhile: big has about 5000000 rows; roughly 52 s, 1024 MB of disk',
  });
  assert.equal(lockFinding(trial, { altered, sizes: new Map() }), undefined);
});

test('without a database the size is unknown, and the finding is a warning', () => {
  const found = lockFinding({ algorithm: 'nocopy', blocksWrites: true }, { altered });
  assert.equal(found?.rule, 'blocks-writes');
  assert.equal(found?.severity, 'warning');
});

test('on Galera any change that is not instant blocks writes on all nodes, which is an error', () => {
  const found = (algorithm: 'instant' | 'nocopy' | 'rebuild'): unknown =>
    lockFinding({ algorithm, blocksWrites: false }, { altered, sizes, stopsCluster: true });
  assert.equal(found('instant'), undefined);
  assert.deepEqual(found('nocopy'), {
    rule: 'stalls-cluster',
    severity: 'error',
    message:
      'every write of the cluster waits meanwhile, to other tables and on other nodes too: big has about 5000000 rows; roughly 52 s',
  });
  assert.match(JSON.stringify(found('rebuild')), /stalls-cluster.*1024 MB of disk/);
});
