import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData } from '@holdfast/spec/parse';
import { longestRelease } from './longest-release.ts';

test('a release may take the time of its migration command on top of that of its services', () => {
  const longest = (migrations: object): number =>
    longestRelease(
      appFromData({
        name: 'shop',
        services: { web: { image: 'web:1' } },
        database: { topology: 'single' },
        migrations: { run: 'migrate', ...migrations },
      }),
    );
  assert.equal(longest({ timeout: '2h' }) - longest({}), 7_200_000);
});
