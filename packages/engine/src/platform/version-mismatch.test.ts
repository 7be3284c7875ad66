import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterMismatch, compareVersions, controllerMismatch, UNREPORTED } from './version-mismatch.ts';

const cli = { version: '0.9.0', code: 'aaa' };

test('a controller is newer only by the order of versions', () => {
  const isNewer = (version: string, own = cli.version): boolean | undefined =>
    controllerMismatch({ ...cli, version: own }, { version, code: 'bbb' })?.isNewer;
  for (const version of ['0.10.0', '0.9.1', '1.0.0', '0.10.0-rc.1'])
    assert.equal(isNewer(version), true, version);
  for (const version of ['0.8.11', '0.9.0-rc.1', '0.9.0', '0.9.0+7'])
    assert.equal(isNewer(version), false, version);
  assert.equal(isNewer('0.9.0-rc.10', '0.9.0-rc.9'), true);
  assert.equal(controllerMismatch(cli, undefined)?.isNewer, false);
});

test('a mismatch on a machine names both sides, by their code where the versions are equal', () => {
  assert.equal(controllerMismatch(cli, { ...cli }), undefined);
  assert.match(
    controllerMismatch(cli, undefined)?.found ?? '',
    /controller is Holdfast of unknown version.* CLI is 0\.9\.0$/,
  );
  assert.match(
    controllerMismatch(cli, { ...cli, code: 'bbb' })?.found ?? '',
    /0\.9\.0 \(code bbb\).*0\.9\.0 \(code aaa\)/,
  );
});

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

test('a controller before 0.5.0 is too old on both platforms, and the remedy names that version', () => {
  for (const mismatch of [
    controllerMismatch(cli, undefined),
    controllerMismatch(cli, { version: '0.4.0', code: 'bbb' }),
    clusterMismatch({ cli: cli.version, controller: UNREPORTED }),
    clusterMismatch({ cli: cli.version, controller: '0.4.0' }),
  ]) {
    assert.equal(mismatch?.isTooOld, true);
    assert.match(mismatch.remedy, /0\.5\.0 first/);
  }
  assert.equal(controllerMismatch(cli, { version: '0.5.0', code: 'bbb' })?.isTooOld, false);
});

test('versions sort by SemVer, after anything that is not a version', () => {
  const sorted = [UNREPORTED, '0.4.0-rc.2', '0.4.0-rc.10', '0.4.0', '0.9.1+build', '0.10.0'];
  assert.deepEqual(sorted.toReversed().toSorted(compareVersions), sorted);
});
