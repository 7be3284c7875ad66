import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueAt } from '@holdfast/base';
import type { App } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import { removedPasswordSteps } from './removed-passwords.ts';

test('the passwords of an account are deleted once neither the desired nor the active spec declares it', () => {
  const shop = (accounts: object): App =>
    appFromData({
      name: 'shop',
      services: { web: { image: 'web' } },
      database: { topology: 'single', accounts },
    });
  const before = shop({ analyst: { access: 'read' } });
  const after = shop({});
  const data = { holdfast: 'a', 'holdfast-reader-analyst': 'b', 'before.holdfast-reader-analyst': 'c' };
  const patched = (...apps: (App | undefined)[]): unknown[] =>
    removedPasswordSteps(
      { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'shop-database' }, data },
      apps,
    ).map((step) => valueAt(step, 'patch', 'data'));
  assert.deepEqual(patched(after, after), [
    { 'holdfast-reader-analyst': null, 'before.holdfast-reader-analyst': null },
  ]);
  assert.deepEqual([...patched(after, before), ...patched(before, after), ...patched(undefined, after)], []);
});
