import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stickTableWarning } from './stick-table-warning.ts';

const table = (service: string, used: number): string =>
  `# table: ${service}, type: string, size:204800, used:${used}\n`;

test('a service is named when its stick table is 90% full', () => {
  assert.equal(stickTableWarning(`${table('login', 184_319)}\n${table('game', 0)}`), undefined);
  assert.equal(stickTableWarning(''), undefined);
  assert.match(
    stickTableWarning(`${table('login', 184_320)}\n${table('game', 0)}`) ?? '',
    /\(login: 184320 of 204800\)/,
  );
});
