/** On nodes without zone labels, pods are spread by node, and the App reports what shares a node or is missing. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import type { Community } from '../../support/community.ts';
import type { Holdfast } from '../../support/holdfast.ts';
import { killIn } from '../../support/pod-processes.ts';
import { onCluster } from '../../support/shop-folder.ts';
import { BY_HEADER, NOTES, smallApp, warnsOfLostSessions } from '../../support/small-app.ts';
import { isReady } from '../../support/test-app.ts';
import { threeNodes } from './installations.ts';

export function placement(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let app: Community;
  let folder: AppFolder;
  const nodesOf = async (part: string): Promise<string[]> =>
    (await app.pods(part)).filter(isReady).map(({ spec }) => spec.nodeName ?? '');
  const cordon = (verb: 'cordon' | 'uncordon'): Promise<string> =>
    holdfast.cluster.kubectl([verb, 'node1', 'node2']);
  const release = async (number: number): Promise<void> => {
    await app.apply(({ services }) =>
      Object.assign(services.login, { env: { RELEASE: { value: String(number) } } }),
    );
    await app.quiet();
  };

  before(async () => {
    holdfast = await threeNodes.get();
    resources.defer(async () => {
      await cordon('uncordon');
    });
    // By their requests alone the scheduler would put all pods on the third node.
    const ballast = resources.use(await holdfast.namespace('ballast'));
    const securityContext = {
      runAsNonRoot: true,
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'] },
      seccompProfile: { type: 'RuntimeDefault' },
    };
    const container = {
      name: 'none',
      image: 'localhost/absent',
      securityContext,
      resources: { requests: { cpu: '700m' } },
    };
    for (const nodeName of ['node1', 'node2']) {
      const spec = { nodeName, terminationGracePeriodSeconds: 0, containers: [container] };
      const pod = {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { namespace: ballast.name, name: nodeName },
        spec,
      };
      await holdfast.client.create(pod);
    }
    const login = { ...NOTES, stateful: { ...BY_HEADER, handoff: true } };
    app = resources.use(await smallApp(holdfast, 'placement', { services: { login } }));
    const file = 'name: community\nservices: { login: { image: notes } }\n';
    folder = resources.use(
      await AppFolder.create(file, { env: { KUBECONFIG: holdfast.cluster.kubeconfig } }),
    );
  });

  it('has its pods on different nodes, after the installation and after a release', async () => {
    await app.quiet();
    for (const part of ['login', 'router']) assert.equal(new Set(await nodesOf(part)).size, 2, part);
    await release(1);
    assert.equal(new Set(await nodesOf('login')).size, 2);
    await app.says('SpreadOverNodes', 'True');
  });

  it('runs on one node, and warns in a condition, status and doctor once there are others', async () => {
    await cordon('cordon');
    await release(2);
    assert.deepEqual(await nodesOf('login'), ['node3', 'node3']);
    await app.says('SpreadOverNodes', 'True');
    await cordon('uncordon');
    const warning = /login: all 2 pods run on node node3/;
    await app.says('SpreadOverNodes', 'False', warning);
    await app.says('Ready', 'True', warning);
    for (const verb of ['status', 'doctor'])
      assert.match((await onCluster(folder, app.namespace, [verb])).stdout, warning);
  });

  it('warns when both owners of sessions die, and their successors are spread', async () => {
    const removed = (await app.pods('login')).map(({ metadata }) => metadata);
    await Promise.all((await app.pods('login')).map((pod) => killIn(pod, 'notes.mjs')));
    await warnsOfLostSessions(app);
    for (const pod of removed)
      await holdfast.client.remove(RESOURCE_TYPES.Pod, pod, { gracePeriodSeconds: 0 });
    await app.quiet();
    assert.equal(new Set(await nodesOf('login')).size, 2);
    await app.says('SpreadOverNodes', 'True');
  });
}
