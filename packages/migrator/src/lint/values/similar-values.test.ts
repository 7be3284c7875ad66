import assert from 'node:assert/strict';
import { test } from 'node:test';
import { similarParameters } from './similar-values.ts';

test('a similar value is of the same kind and length', () => {
  const found = similarParameters([
    { type: 'varchar', value: 'xxxx' },
    { type: 'varchar', value: '00000000-0000-4000-8000-000000000001' },
    { type: 'blob', value: '6161' },
    { type: 'int', value: null },
  ]);
  assert.deepEqual(
    found.map((parameters, index) => parameters[index]?.value),
    ['xxxy', '00000000-0000-4000-8000-000000000009', '6169'],
  );
});
