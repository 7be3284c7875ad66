/** Releases under load that `application.test.ts` and the life cycle do not have. No session or request is lost. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import type { Pod } from '../../src/platform/kubernetes/observe/kinds.ts';
import { buildImages } from './support/cluster.ts';
import { isReady, type Community, type Spec } from './support/community.ts';
import { assertDrained, startExample, twoOfEach, type Example } from './support/example.ts';
import { install, type Holdfast } from './support/holdfast.ts';
import { assertUnharmedIn, crew, startLoad, summary } from './support/members.ts';
import { loadUnderTags } from './support/more-tags.ts';
import { PodHistory } from './support/pod-history.ts';
import { routersSay } from './support/router-logs.ts';

const bothOf =
  (tag: string) =>
  ({ services }: Spec): void => {
    for (const name of ['login', 'community'] as const)
      services[name].image = `localhost/community/${name}:${tag}`;
  };

describe('a release under load', () => {
  let example: Example;
  let holdfast: Holdfast;
  let app: Community;
  let url: string;

  before(async () => {
    example = await startExample('release', twoOfEach);
    ({ holdfast, app, url } = example);
    const { login, community, holdfast: program, database } = await buildImages();
    for (const archive of [login, community]) await loadUnderTags(holdfast.cluster, archive, ['3', '4']);
    for (const archive of [program, database]) await loadUnderTags(holdfast.cluster, archive, ['2']);
  });
  after(() => example?.[Symbol.asyncDispose]());
  afterEach((context) => routersSay(context, app));

  /** Waits until the release is active and no instance is draining. */
  const settled = async (): Promise<void> => {
    await app.ready();
    await app.until('the old instances are gone', 120_000, async () => (await app.pods()).every(isSettled));
  };
  const isSettled = (pod: Pod): boolean =>
    isReady(pod) || pod.metadata.labels?.['app.kubernetes.io/name'] === 'migrations';
  const imagesOf = async (service: string): Promise<Set<string>> =>
    new Set((await app.pods(service)).map(imageOf));

  it('may be superseded by a second release', async () => {
    const load = await startLoad(url, crew(1));
    using history = await PodHistory.watch(app);
    try {
      await app.apply(bothOf('3'));
      await app.until('the first one is under way', 60_000, async () =>
        Promise.resolve(history.of('login', 'ready').length > 0),
      );
      await app.apply(bothOf('4'));
      await settled();
      assert.deepEqual(await imagesOf('login'), new Set(['localhost/community/login:4']));
      assert.deepEqual(await imagesOf('community'), new Set(['localhost/community/community:4']));
      assert.ok(Math.min(...Object.values(history.fewest)) >= 2, 'two instances were always ready');
      assertDrained(load, history);
    } finally {
      await load.end();
    }
  });

  it('goes on one by one if a quota leaves room for one more pod', async () => {
    const pods = (await app.pods()).filter(isReady).length + 1;
    const kubectl = (...args: string[]): Promise<string> =>
      holdfast.cluster.kubectl([...args, '--namespace', app.namespace]);
    await kubectl('create', 'quota', 'pods', `--hard=pods=${pods}`);
    const load = await startLoad(url, crew(1));
    using history = await PodHistory.watch(app);
    try {
      await app.apply(({ services }) => {
        services.community.image = 'localhost/community/community:3';
      });
      await settled();
      assert.deepEqual(await imagesOf('community'), new Set(['localhost/community/community:3']));
      assert.ok(Math.min(...Object.values(history.fewest)) >= 2, 'two instances were always ready');
      await assertUnharmedIn(app, load);
      assert.match((await app.story()).join('\n'), /exceeded quota/);
    } finally {
      await load.end();
      await kubectl('delete', 'quota', 'pods');
    }
  });

  it('scales login up and down, and each session stays on its instance until that has drained', async () => {
    const load = await startLoad(url, crew(2));
    using history = await PodHistory.watch(app);
    try {
      await app.scale({ login: 4 });
      await app.until(
        'four are ready',
        60_000,
        async () => (await app.pods('login')).filter(isReady).length === 4,
      );
      await settled();
      await assertUnharmedIn(app, load);
      const newcomers = await startLoad(url, crew(0));
      try {
        await app.scale({ login: 2 });
        await app.until('two are leaving', 60_000, async () =>
          Promise.resolve(history.of('login', 'leaving').length === 2),
        );
        await settled();
        assertDrained(load, history);
        assertDrained(newcomers, history);
        assert.ok(
          newcomers.lost.length > 10,
          `${newcomers.lost.length} newcomers were with leaving instances`,
        );
      } finally {
        await newcomers.end();
      }
    } finally {
      await load.end();
    }
  });

  it('replaces no instance when only Holdfast has a new version', async () => {
    const load = await startLoad(url, crew(1));
    using history = await PodHistory.watch(app);
    const isOfVersion2 = async (): Promise<boolean> => {
      const pods = [...(await app.pods('router')), ...(await app.pods('database'))];
      return pods.length === 3 && pods.every((pod) => isReady(pod) && imageOf(pod).endsWith(':2'));
    };
    try {
      await install(holdfast, {
        values: {
          image: { repository: 'localhost/holdfast', tag: '2', pullPolicy: 'Never' },
          databaseImage: { repository: 'localhost/holdfast-database', tag: '2' },
        },
      });
      await app.until('routers and database are of version 2', 180_000, isOfVersion2);
      await app.quiet();
      assert.deepEqual(
        history.moments.filter(({ change }) => change === 'created' || change === 'leaving'),
        [],
      );
      await assertUnharmedIn(app, load, ({ lost, failed }) => {
        assert.deepEqual(summary(lost), {});
        // What asks the database has to do without it while its pod is replaced.
        assert.deepEqual(summary(failed.filter(({ text }) => !text.startsWith('/balance: 503'))), {});
      });
    } finally {
      await load.end();
      // Without it, since its routers and its database would be replaced once more.
      await app.end();
      await install(holdfast);
    }
  });
});

function imageOf({ spec }: Pod): string {
  const { containers = [] } = spec as { readonly containers?: readonly { readonly image: string }[] };
  return containers[0]?.image ?? '';
}
