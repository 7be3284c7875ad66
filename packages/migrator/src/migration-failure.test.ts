import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OperationError } from '@holdfast/base';
import { MigrationFailure, MigrationRefused, isPermanentFailure } from './migration-failure.ts';
import type { MigrationFile, Statement } from './files/migration-set.ts';

function refusal(errno: number, message: string): MigrationFailure {
  const file = { file: 'V1__start.sql', version: '1' } as MigrationFile;
  const statement = { line: 1, sql: 'DELETE FROM t' } as Statement;
  return new MigrationFailure(file, statement, message, {
    cause: Object.assign(new Error(message), { errno }),
  });
}

const byOption = (option: string): MigrationFailure =>
  refusal(
    1290,
    `The MariaDB server is running with the ${option} option so it cannot execute this statement`,
  );

test('a migration is retried when its server switches over, loses its cluster or is gone', () => {
  const errors = [
    byOption('--read-only'),
    refusal(1047, 'WSREP has not yet prepared node'),
    new OperationError('lost'),
  ];
  assert.deepEqual(errors.filter(isPermanentFailure), []);
});

test('a migration that no server would accept is a permanent failure', () => {
  const errors = [
    byOption('--secure-file-priv'),
    refusal(1146, 'no table'),
    new MigrationRefused(['changed']),
  ];
  assert.deepEqual(errors.filter(isPermanentFailure), errors);
});
