/** `drill` kills an instance under load, and reports whether users have noticed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { services } from '@holdfast/testing/services';
import { drill } from './drill-command.ts';
import { pidChanges } from '@holdfast/machine/testing/running-services';

const APP = `name: shop
testing: true
services:
  shop: { run: "${services.counter}" }
`;

test('a drill kills an instance under load, reports the result, and is refused where testing is not allowed', async () => {
  await using app = await AppFolder.create(APP);
  await app.must('up', '--detach');
  const before = app.pids();
  const { code, drills, output } = await drill(app, 'kill-instance');
  const [{ passed, moved, failed, requests } = assert.fail(output)] = drills;
  assert.deepEqual([code, passed, failed], [0, true, []], output);
  assert.ok(requests > 100, output);
  const replaced = pidChanges(before, app.pids());
  assert.deepEqual(
    moved,
    replaced.map((id) => `${id} was replaced`),
  );
  assert.equal(replaced.length, 1);

  const { stdout: listed } = await app.must('drill', '--list');
  assert.match(listed, /^kill-instance\n {2}kills the instance.*\n {2}users may notice: its requests/m);
  assert.doesNotMatch(listed, /drain-node|bad-release/, 'those are for a cluster');

  const refused = async (args: readonly string[], words: RegExp): Promise<void> => {
    const { code, stdout, stderr } = await app.run(['drill', ...args]);
    assert.deepEqual([code, stdout], [2, ''], stderr);
    assert.match(stderr, words);
  };
  await refused(['kill-everything'], /there is no drill "kill-everything"; there are kill-instance/);
  await app.edit('testing: true', 'testing: false');
  await refused(['kill-instance'], /isn't marked as an installation to test.*--yes/);
});
