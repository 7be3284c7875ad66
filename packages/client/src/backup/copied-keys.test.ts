import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData } from '@holdfast/spec/parse';
import { ownKeysNote, requireKeepable } from './copied-keys.ts';

const env = { COOKIES: { generate: 32 }, COLUMNS: { generate: 32 } };
const APP = appFromData({ name: 'shop', services: { web: { image: 'web', env } } });

test('a value to keep is named with or without its service, and must be in the file and in the backup', () => {
  for (const name of ['COLUMNS', 'web.COLUMNS']) {
    requireKeepable(APP, [name]);
    assert.match(ownKeysNote(APP, { 'web.COLUMNS': 'a' }, [name]) ?? '', /its own web\.COOKIES, so/);
    assert.throws(() => ownKeysNote(APP, {}, [name]), /the backup has no web\.COLUMNS/);
  }
  assert.throws(() => requireKeepable(APP, ['api.COLUMNS']), /it has web\.COOKIES, web\.COLUMNS/);
});
