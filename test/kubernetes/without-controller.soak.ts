/**
 * Tests the commands after Holdfast itself was uninstalled. The application keeps running, but nothing reconciles it.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { RESOURCE_TYPES } from '../../src/kube/kube-object.ts';
import type { Status } from '../../src/platform/status.ts';
import type { AppFolder } from '../support/app-folder.ts';
import {
  CONTROLLER_NAMESPACE,
  startHoldfast,
  type Holdfast,
  type TestNamespace,
} from './support/holdfast.ts';
import { onCluster, shopFolder } from './support/shop-folder.ts';

const resources = new AsyncDisposableStack();
let holdfast: Holdfast;
let space: TestNamespace;
let folder: AppFolder;
before(async () => {
  holdfast = resources.use(await startHoldfast());
  space = resources.use(await holdfast.namespace('alone'));
  folder = resources.use(await shopFolder(holdfast.cluster));
});
after(() => resources.disposeAsync());

test('without a controller, status says so, and does not list pods that are gone', async () => {
  const verb = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await onCluster(folder, space.name, args);
    assert.equal(code, 0, `${args.join(' ')}: ${stdout}${stderr}`);
    return stdout;
  };
  await verb('deploy');
  const { services } = JSON.parse(await verb('status', '--json')) as Status;
  assert.match(await verb('migrate', 'status'), /applied: 6 applied/);
  const [gone = assert.fail('no instance')] = services.flatMap(({ instances }) => instances);
  const uninstall = ['uninstall', 'holdfast', `--namespace=${CONTROLLER_NAMESPACE}`, '--wait'];
  const { code, output } = await holdfast.helm('helm4', uninstall);
  assert.equal(code, 0, output);
  await holdfast.client.remove(RESOURCE_TYPES.Pod, { namespace: space.name, name: gone.id });
  const { stdout } = await onCluster(folder, space.name, ['status', '--json']);
  const status = JSON.parse(stdout) as Status;
  assert.notEqual(status.state, 'ready');
  assert.match(status.waiting.map(({ reason }) => reason).join(), /nothing reconciles this application/);
  const found = status.services.flatMap(({ instances }) => instances).find(({ id }) => id === gone.id);
  assert.notEqual(found?.state, 'ready');
});
