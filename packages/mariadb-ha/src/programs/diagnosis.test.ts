import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CANNOT_ROLL_BACK, diagnose, volumeProblem } from './diagnosis.ts';

/** What MariaDB 10.11 wrote in each case. */
const cases: readonly (readonly [cause: RegExp, words: string, log: string])[] = [
  [
    /volume .* is full/,
    'No space left on device',
    `2026-11-23  1:51:53 0 [ERROR] mariadbd: Error writing file './ddl_recovery.log' (Errcode: 28 "No space left on device")
2026-11-23  1:51:53 0 [ERROR] Aborting
2026-11-23  1:51:53 0 [ERROR] mariadbd: Error on close of '(null)' (Errcode: 9 "Bad file descriptor")`,
  ],
  [
    /volume .* is full/,
    'preallocating',
    `2026-11-23  1:51:47 0 [ERROR] InnoDB: preallocating 100663296 bytes for file ./ib_logfile101 failed with error 28
2026-11-23  1:51:47 0 [ERROR] InnoDB: Database creation was aborted with error Generic error.
2026-11-23  1:51:47 0 [ERROR] Plugin 'InnoDB' registration as a STORAGE ENGINE failed.`,
  ],
  [
    /damaged/,
    'Data structure corruption',
    `2026-11-23  1:52:37 0 [ERROR] InnoDB: Invalid log header checksum
2026-11-23  1:52:37 0 [ERROR] InnoDB: Plugin initialization aborted with error Data structure corruption
2026-11-23  1:52:37 0 [ERROR] Plugin 'InnoDB' registration as a STORAGE ENGINE failed.
2026-11-23  1:52:37 0 [ERROR] Unknown/unsupported storage engine: InnoDB`,
  ],
  [
    /damaged/,
    'File ./ib_logfile0 was not found',
    `2026-11-23  1:52:31 0 [ERROR] InnoDB: File ./ib_logfile0 was not found
2026-11-23  1:52:31 0 [ERROR] InnoDB: Plugin initialization aborted with error Generic error`,
  ],
  [
    /damaged/,
    "Table 'mysql.db' doesn't exist",
    `2026-11-23  1:52:47 0 [ERROR] Could not open mysql.plugin table: "Table 'mysql.plugin' doesn't exist". Some plugins may be not loaded
2026-11-23  1:52:47 0 [ERROR] Fatal error: Can't open and lock privilege tables: Table 'mysql.db' doesn't exist`,
  ],
  [
    /port is taken/,
    'Got error: 98',
    `2026-11-23  1:53:05 0 [ERROR] Can't start server: Bind on TCP/IP port. Got error: 98: Address already in use
2026-11-23  1:53:05 0 [ERROR] Do you already have another server running on port: 3399 ?`,
  ],
  [
    /another MariaDB is using the same data/,
    'Unable to lock',
    `2026-11-23  1:53:05 0 [ERROR] InnoDB: Unable to lock ./ibdata1 error: 11
2026-11-23  1:53:05 0 [ERROR] InnoDB: Plugin initialization aborted with error Cannot open a file`,
  ],
];

test('the cause is reported with the log line that shows it', () => {
  for (const [cause, words, log] of cases) {
    const diagnosis = diagnose({ code: 1, signal: null, log });
    assert.match(diagnosis, cause);
    assert.ok(diagnosis.includes(words), diagnosis);
    assert.ok(!diagnosis.includes('\n'));
  }
});

test('an unknown cause is reported with its own log line, or with the exit status', () => {
  const log = '2026-11-23  1:53:05 0 [ERROR] Something new\n2026-11-23  1:53:05 0 [ERROR] Aborting\n';
  assert.equal(
    diagnose({ code: 7, signal: null, log }),
    'MariaDB exited with code 7 (error log: ⟦Something new⟧)',
  );
  assert.match(diagnose({ code: null, signal: 'SIGKILL', log: '' }), /SIGKILL.*memory limit/);
  assert.doesNotMatch(diagnose({ code: null, signal: 'SIGKILL', log: '', wasKilled: true }), /memory/);
  assert.equal(diagnose({ code: null, signal: 'SIGSEGV', log: '' }), 'MariaDB was killed by SIGSEGV');
});

test('a volume is nearly full when little is left, both in bytes and as a share', () => {
  const gigabyte = 2 ** 30;
  assert.equal(volumeProblem({ size: 10 * gigabyte, free: gigabyte }), undefined);
  assert.equal(volumeProblem({ size: 1_000 * gigabyte, free: gigabyte }), undefined);
  assert.equal(volumeProblem({ size: gigabyte, free: gigabyte / 10 }), undefined);
  assert.match(volumeProblem({ size: gigabyte, free: 0 }) ?? '', /0 of 1024 MiB are free/);
});

test('a binary log that cannot be truncated is not mistaken for a lack of memory', () => {
  const log = `0 [ERROR] Cannot truncate the binary log to file:./binlog.000001 pos:337810 as unsafe statement is found
0 [ERROR] Crash recovery failed. Either correct the problem (if it's, for example, out of memory error) and restart`;
  assert.ok(diagnose({ code: 1, signal: null, log }).includes(CANNOT_ROLL_BACK));
});
