import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UNREPORTED } from '@holdfast/engine/status';
import { clusterMismatch } from './cluster-mismatch.ts';

test('a mismatch on a cluster names every component, and says which to upgrade', () => {
  assert.equal(clusterMismatch({ cli: '0.6.0' }), undefined);
  assert.equal(clusterMismatch({ cli: '0.6.0', controller: '0.6.0', chart: '0.6.0' }), undefined);
  assert.deepEqual(clusterMismatch({ cli: '0.6.0', controller: '0.5.0', chart: '0.6.0' }), {
    found: 'versions of Holdfast differ: CLI 0.6.0, controller 0.5.0, chart holdfast 0.6.0',
    remedy: 'helm upgrade holdfast to the chart and images 0.6.0',
    isTooOld: false,
  });
  assert.equal(
    clusterMismatch({ cli: '0.4.0', controller: '0.5.0', appChart: '0.4.0' })?.remedy,
    'install the CLI 0.5.0, and helm upgrade the application to the chart app 0.5.0',
  );
});

test('a controller before 0.5.0 is too old on a cluster, and the remedy names that version', () => {
  for (const mismatch of [
    clusterMismatch({ cli: '0.9.0', controller: UNREPORTED }),
    clusterMismatch({ cli: '0.9.0', controller: '0.4.0' }),
  ]) {
    assert.equal(mismatch?.isTooOld, true);
    assert.match(mismatch.remedy, /0\.5\.0 first/);
  }
});
