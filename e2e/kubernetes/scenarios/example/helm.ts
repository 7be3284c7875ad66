/** Uses the chart `app` with Helm 3 and then with Helm 4. Each test continues from the previous one. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { RESOURCE_TYPES, type KubeObject } from '@holdfast/kube';
import { exampleSpec } from '@holdfast/kubernetes/testing/charts/ci-values';
import { logIn } from '../../../machine/example/session-load.ts';
import { Community } from '../../support/community.ts';
import { APP_CHART_IMAGE, type HelmResult, type HelmVersion, type Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { assertUnharmedIn, PASSWORD, startLoad } from '../../support/members.ts';
import { PodHistory } from '../../support/pod-history.ts';
import { isReady } from '../../support/test-app.ts';

/** How long a healthy release may take on a busy machine. */
const TIMEOUT = '--timeout=240s';
/** How long the removal of objects may take, in ms. */
const GONE = 120_000;
const MEMBERS = ['alice@example.org', 'bob@example.org', 'carol@example.org'];

/** How long an Event may take to appear, in ms. */
const EVENT_WITHIN = 30_000;

const RELEASE = ['upgrade', '--install', 'shop', 'charts/app', '--wait'];
const UNINSTALL = ['uninstall', 'shop', '--wait'];

type Tree = Record<string, unknown>;

/** Returns the example's file with these keys of login, and the image of this working copy. */
function values(login: object = {}, own: object = {}): Tree {
  const spec = exampleSpec() as { services: { login: Tree } };
  Object.assign(spec.services.login, login);
  return { ...spec, global: { holdfast: { image: APP_CHART_IMAGE, ...own } } };
}

const BROKEN = {
  image: 'localhost/community/login:none',
  health: { ready: '/ready', start: '5s' },
  env: { TOKEN_KEY: { generate: 32 }, TRIED: { value: '1' } },
};

export function helm(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let app: Community;

  before(async () => {
    holdfast = await sharedHoldfast.get();
    app = resources.use(await Community.in(holdfast, 'install'));
  });

  const run = (version: HelmVersion, args: readonly string[], given?: Tree): Promise<HelmResult> =>
    holdfast.helm(version, [...args, `--namespace=${app.namespace}`, TIMEOUT], given);
  const must = async (...call: Parameters<typeof run>): Promise<string> => {
    const { code, output } = await run(...call);
    assert.equal(code, 0, output);
    return output;
  };
  const assertReady = async (): Promise<void> => {
    assert.equal((await app.condition('Ready'))?.status, 'True', JSON.stringify(await app.state()));
    for (const part of ['login', 'community', 'database', 'router'])
      assert.ok((await app.pods(part)).some(isReady), `${part} is ready`);
  };

  /** Waits until nothing else is left of an application. */
  const assertRemains = async (expected: readonly string[]): Promise<void> => {
    const kinds = Object.entries(RESOURCE_TYPES).filter(
      ([kind, { namespaced }]) =>
        namespaced && !['Event', 'NetworkPolicy', 'HTTPRoute', 'Lease'].includes(kind),
    );
    const present = async (): Promise<KubeObject[]> =>
      (
        await Promise.all(kinds.map(([, type]) => holdfast.client.list(type, { namespace: app.namespace })))
      ).flatMap(({ items }) => items);
    const left = async (): Promise<string[]> =>
      (await present())
        .filter(({ metadata }) => !OF_EVERY_NAMESPACE.test(metadata.name))
        .map(({ kind, metadata }) => `${kind}/${metadata.name}`)
        .toSorted();
    const isQuiet = async (): Promise<boolean> => (await left()).every((name) => expected.includes(name));
    await app.until('the rest is collected', GONE, isQuiet).catch(() => undefined);
    assert.deepEqual(await left(), expected);
  };

  /** Upgrades to a missing image. Users notice nothing, and the release is rolled back. */
  const assertRollsBack = async (version: HelmVersion, flag: string): Promise<void> => {
    await using load = await startLoad(await app.url(), MEMBERS, 300);
    using history = await PodHistory.watch(app);
    const { code, output } = await run(version, [...RELEASE, flag], values(BROKEN));
    assert.notEqual(code, 0);
    assert.match(output, /login:none/, 'it says why');
    assert.ok(load.answered > 0, 'there was load');
    await assertUnharmedIn(app, load);
    await assertReady();
    assert.deepEqual(history.fewest, { login: 2, community: 2 });
  };

  it('is waited for by Helm 3, which knows no conditions, and passes its test', async () => {
    await must('helm3', RELEASE, values());
    await assertReady();
    assert.match(await must('helm3', ['test', 'shop']), /POST \/login\/session/);
  });

  it('is rolled back by Helm 3 when a release does not become ready', async () => {
    await assertRollsBack('helm3', '--atomic');
    await app.until('an Event reports the rollback', EVENT_WITHIN, async () =>
      (await app.events()).some(({ reason, note }) => reason === 'RolledBack' && /login:none/.test(note)),
    );
  });

  it('loses a value that only a failed release has set with the next release', async () => {
    assert.notEqual((await run('helm3', RELEASE, values(BROKEN))).code, 0);
    await must('helm3', RELEASE, values());
    await assertReady();
    const pods = (await app.pods('login')).filter(isReady);
    assert.doesNotMatch(JSON.stringify(pods.map(({ spec }) => spec)), /TRIED|login:none/);
  });

  it('keeps its data when it is uninstalled, and Helm 4 finds it again', async () => {
    await pay(await app.url(), 'alice@example.org', 'bob@example.org');
    const password = await app.secret('community-database', 'holdfast');
    await must('helm3', UNINSTALL);
    await assertRemains(KEPT);
    await must('helm4', RELEASE, values({}, { deleteData: true }));
    assert.equal(await app.secret('community-database', 'holdfast'), password);
    assert.equal(await balance(await app.url(), 'bob@example.org'), 11_250);
  });

  it('is rolled back by Helm 4 too', () => assertRollsBack('helm4', '--rollback-on-failure'));

  it('leaves nothing behind with deleteData', async () => {
    await must('helm4', UNINSTALL);
    await assertRemains([]);
  });
}

/** What an uninstallation leaves. */
const KEPT = [
  'ConfigMap/community-database-record',
  'ConfigMap/community-ledger',
  'PersistentVolumeClaim/data-community-database-0',
  'Secret/community-database',
  'Secret/community-generated',
  'Secret/community-ledger',
];
const OF_EVERY_NAMESPACE = /^(kube-root-ca\.crt|default|migrations-v1|sh\.helm\.release.*)$/;

async function pay(url: string, from: string, to: string): Promise<void> {
  const [session] = await logIn(url, [from], PASSWORD);
  const response = await fetch(`${url}/transfers`, {
    method: 'POST',
    headers: {
      'x-user': from,
      authorization: `Bearer ${session?.token ?? ''}`,
      'content-type': 'application/json',
    },
    body: JSON.stringify({ to, cents: 1250, memo: '' }),
  });
  assert.equal(response.status, 201, await response.text());
}

async function balance(url: string, email: string): Promise<number> {
  const [session] = await logIn(url, [email], PASSWORD);
  const headers = { 'x-user': email, authorization: `Bearer ${session?.token ?? ''}` };
  const response = await fetch(`${url}/balance`, { headers });
  return ((await response.json()) as { cents: number }).cents;
}
