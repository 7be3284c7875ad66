/** Loses a machine twice, and follows docs/operations/disaster-recovery.md: onto another machine, and then onto a cluster. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { loseMachine } from '@holdfast/backup/testing/shop';
import { sharedCluster } from '../../support/journey.ts';
import { MAIL_PASSWORD, pagesOf, RecoveringUser, type WikiContent } from '../../support/recovering-user.ts';

export function lostMachine(resources: AsyncDisposableStack): void {
  let user: RecoveringUser;
  let content: WikiContent;
  before(async () => {
    // Nodes that have pulled Holdfast's images for an earlier scenario would need no pull secret.
    await sharedCluster.end();
    user = await RecoveringUser.start(resources);
    user.place = 'machine';
    await user.setSecrets();
    await user.must('holdfast up --detach');
    await user.untilBackedUp();
    await user.follow('Before a disaster');
    await user.write('a', 'b');
    content = await user.content();
  });

  it('is restored with one command', async () => {
    await loseMachine(user.app);
    await user.follow('The machine is lost');
    assert.deepEqual(await user.content(), {
      pages: pagesOf('a', 'b'),
      token: content.token,
      mail: MAIL_PASSWORD,
    });
    await user.untilBackedUp();
    await user.follow('Afterwards');
  });

  it('is restored on an empty cluster and an empty registry, after a first attempt has named a pod that cannot pull', async () => {
    await user.write('c');
    await loseMachine(user.app);
    user.place = 'cluster';
    await user.app.write('wrong.yaml', 'imagePullSecrets: [{ name: missing }]\n');
    const wrong = user
      .commandsOf('The cluster or the namespace is lost')
      .replace('--yes', '--yes --values wrong.yaml > ~/output 2>&1 &');
    await user.must(
      `${wrong}\nuntil grep -qs 'waiting for the backup pod: pod .*Pull' ~/output; do kill -0 $! && ! grep -qs 'are restored' ~/output || { kill $!; exit 1; }; sleep 1; done; kill -KILL $!`,
    );
    await user.follow('The cluster or the namespace is lost');
    assert.deepEqual(await user.content(), { ...content, pages: pagesOf('a', 'b', 'c') });
    await user.untilBackedUp();
  });

  it('waits for its restore when a GitOps tool creates its App again, and leaves the spec to that tool', async () => {
    const { spec } = JSON.parse(await user.kubectl('get', 'app/shop', '-o=json')) as { spec: object };
    await user.kubectl('delete', 'app/shop', '--cascade=foreground');
    await user.kubectl('delete', 'pvc,secret,configmap', '--selector=holdfast.dev/app=shop');
    const metadata = {
      name: 'shop',
      namespace: 'shop',
      labels: { 'kustomize.toolkit.fluxcd.io/name': 'shop' },
    };
    const { apiVersion, kind } = RESOURCE_TYPES.App;
    await user.user.cluster.kubectl(
      ['create', '-f', '-'],
      JSON.stringify({ apiVersion, kind, metadata, spec }),
    );
    const reason = '{.status.conditions[?(@.type=="Stalled")].reason}';
    await user.kubectl('wait', 'app/shop', `--for=jsonpath=${reason}=AwaitsRestore`, '--timeout=200s');
    assert.match(await user.follow('The cluster or the namespace is lost'), /Another tool manages shop/);
    assert.deepEqual(await user.content(), { ...content, pages: pagesOf('a', 'b', 'c') });
  });
}
