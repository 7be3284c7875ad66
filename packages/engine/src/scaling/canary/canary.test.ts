import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData } from '@holdfast/spec/parse';
import { canariesAfter, type Canaries } from './canary.ts';

const service = { run: 'x', rollout: {} };
const app = appFromData({ name: 'shop', services: { api: service, web: service }, routes: { '/': 'web' } });
const instances = ['api', 'web'].map((name) => ({
  id: `${name}-1`,
  service: name,
  state: 'ready',
  template: '1',
}));

/** A version is written as the revisions of `api` and `web`. */
function release(canaries: Canaries, from: string, to: string, isNew = true): Canaries {
  const version = ([api = '', web = '']: string) => ({ app, templates: { api, web } });
  return canariesAfter(canaries, {
    stable: version(from),
    next: version(to),
    isNewVersion: () => isNew,
    instances,
    now: 0,
    token: () => to,
  });
}

const phases = (canaries: Canaries): string =>
  Object.values(canaries)
    .map(({ phase }) => phase)
    .join();
const aborted: Canaries = Object.fromEntries(
  Object.entries(release({}, '11', '22')).map(([name, canary]) => [name, { ...canary, phase: 'aborted' }]),
);

test('a new secret neither begins a canary nor releases an aborted one again', () => {
  assert.equal(phases(release({}, '11', '22', false)), '');
  assert.equal(phases(release(aborted, '22', '33', false)), 'aborted,aborted');
});

test('a fix of one service tries the whole release again, and the old file ends it', () => {
  assert.equal(phases(release(aborted, '22', '22')), 'aborted,aborted');
  assert.equal(phases(release(aborted, '22', '32')), 'preparing,preparing');
  assert.equal(phases(release(aborted, '22', '11')), 'withdrawn,withdrawn');
});
