/** Passwords of the database change under load: no request fails, and the ledger goes on. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { namesOf } from '../../src/platform/kubernetes/objects/names.ts';
import { RESOURCE_TYPES } from '../../src/kube/kube-object.ts';
import type { Secret } from '../../src/platform/kubernetes/observe/kinds.ts';
import { isReady } from './support/community.ts';
import { assertDrained, startExample, twoOfEach, type Example } from './support/example.ts';
import { assertUnharmedIn, crew, startLoad } from './support/members.ts';
import { PodHistory } from './support/pod-history.ts';
import { onCluster, shopFolder } from './support/shop-folder.ts';

describe('the database of an application on a cluster', () => {
  let example: Example;
  before(async () => {
    example = await startExample('rotation', twoOfEach);
  });
  after(() => example?.[Symbol.asyncDispose]());

  const passwords = async (): Promise<Map<string, string>> => {
    const { holdfast, app } = example;
    const ref = { namespace: app.namespace, name: namesOf('community').database };
    const secret = await holdfast.client.get<Secret>(RESOURCE_TYPES.Secret, ref);
    return new Map(Object.entries(secret?.data ?? {}));
  };

  it('rotates its passwords under load', async () => {
    const { holdfast, app, url } = example;
    const before = await passwords();
    const folder = await shopFolder(holdfast.cluster);
    const load = await startLoad(url, crew(0));
    using history = await PodHistory.watch(app);
    try {
      const { code, stdout, stderr } = await onCluster(folder, app.namespace, ['database', 'rotate']);
      assert.equal(code, 0, `${stdout}${stderr}`);
      const after = await passwords();
      assert.deepEqual([...after.keys()].toSorted(), [...before.keys()].toSorted());
      for (const [user, password] of after) assert.notEqual(password, before.get(user), user);
      const ledger = await app.pods('ledger');
      assert.ok(ledger.length === 2 && ledger.every(isReady));
      await assertUnharmedIn(app, load, () => assertDrained(load, history));
    } finally {
      await load.end();
      await folder.dispose();
    }
  });
});
