/** Runs the example on its own two-node cluster. It measures an installation and a release under load. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { buildImages } from '../e2e/kubernetes/support/cluster.ts';
import { Community, exampleMigrations } from '../e2e/kubernetes/support/community.ts';
import { startHoldfast, type Holdfast } from '../e2e/kubernetes/support/holdfast.ts';
import { crew, membersSql, startLoad } from '../e2e/kubernetes/support/members.ts';
import { loadUnderTags } from '../e2e/kubernetes/support/more-tags.ts';
import type { Bench } from './bench.ts';
import { timeToFirstLogin } from './first-login.ts';
import { median, spread, type Measurement } from './measurement.ts';
import { OWN_CLUSTER } from './own-cluster.ts';
import { timesUntilActive } from './routers-active.ts';

const ROOT = join(import.meta.dirname, '..');

export const kubernetes: Bench = {
  title: 'install and release on a cluster of two nodes',
  async run(progress) {
    execFileSync(join(ROOT, 'test', 'cluster', 'prepare'), { stdio: 'ignore' });
    await using holdfast = await startHoldfast({ env: OWN_CLUSTER });
    return [
      ...(await installations(holdfast, progress)),
      ...(await release(holdfast, progress)),
      ...(await untilActive(holdfast, progress)),
    ];
  },
};

type Progress = (text: string) => void;

async function installations(holdfast: Holdfast, progress: Progress): Promise<Measurement[]> {
  return [{ name: 'kubernetes.install', goal: 45, ...(await timeToFirstLogin(holdfast, progress)) }];
}

/** Gives both services a new image while a hundred members make 200 requests/s. */
async function release(holdfast: Holdfast, progress: Progress): Promise<Measurement[]> {
  const images = await buildImages();
  for (const archive of [images.login, images.community])
    await loadUnderTags(holdfast.cluster, archive, ['2']);
  await using app = await community(holdfast);
  const load = await startLoad(await app.url(), crew(0));
  try {
    const begun = performance.now();
    await app.apply(({ services }) => {
      for (const service of [services.login, services.community])
        service.image = service.image.replace(/:1$/, ':2');
    });
    await app.ready();
    const seconds = (performance.now() - begun) / 1000;
    await app.quiet();
    progress(`released after ${seconds.toFixed(1)} s, ${load.failed.length} failed of ${load.answered}`);
    return [
      { name: 'kubernetes.release', value: seconds, unit: 's', about: 'both services, until Ready' },
      {
        name: 'kubernetes.release.failed',
        value: load.failed.length,
        unit: 'requests',
        goal: 0,
        about: `of ${load.answered}; sessions ended by the drain time of 5 s: ${load.lost.length}`,
      },
    ];
  } finally {
    await load.end();
  }
}

/** Scales `login` while a hundred members make 200 requests/s. */
async function untilActive(holdfast: Holdfast, progress: Progress): Promise<Measurement[]> {
  await using app = await community(holdfast);
  const load = await startLoad(await app.url(), crew(0));
  try {
    const times = await timesUntilActive(app);
    const value = median(times);
    const slowest = Math.max(...times);
    progress(
      `${times.length} owner tables active after ${value.toFixed(0)} ms, at most ${slowest.toFixed(0)} ms`,
    );
    return [
      {
        name: 'kubernetes.in-force',
        value,
        unit: 'ms',
        goal: 1_000,
        about: `from the published owner table to the last of two routers, median, ${spread(times)}`,
      },
    ];
  } finally {
    await load.end();
  }
}

async function community(holdfast: Holdfast): Promise<Community> {
  const files = { ...(await exampleMigrations()), 'V6__more.sql': membersSql() };
  const app = await Community.in(holdfast, 'bench', files);
  await app.apply(({ services }) => {
    services.login.stateful.drain = '5s';
  });
  await app.quiet();
  return app;
}
