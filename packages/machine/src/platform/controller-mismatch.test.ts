import assert from 'node:assert/strict';
import { test } from 'node:test';
import { controllerMismatch } from './controller-mismatch.ts';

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

test('a controller before 0.5.0 is too old on a machine, and the remedy names that version', () => {
  for (const mismatch of [
    controllerMismatch(cli, undefined),
    controllerMismatch(cli, { version: '0.4.0', code: 'bbb' }),
  ]) {
    assert.equal(mismatch?.isTooOld, true);
    assert.match(mismatch.remedy, /0\.5\.0 first/);
  }
  assert.equal(controllerMismatch(cli, { version: '0.5.0', code: 'bbb' })?.isTooOld, false);
});
