/** Measures `holdfast deploy` with Buildah and a registry that needs a login, and the example's installation. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { clusterFolder } from '../test/cluster/run-script.ts';
import { startHoldfast, type Holdfast } from '../e2e/kubernetes/support/holdfast.ts';
import type { Bench } from './bench.ts';
import { BASELINES, type Baseline } from './deploy-by-hand.ts';
import { startShop, type Shop } from './deploy-shop.ts';
import { timeToFirstLogin } from './first-login.ts';
import { median, spread, type Measurement } from './measurement.ts';
import { OWN_CLUSTER } from './own-cluster.ts';
import { startTimeline, type Timeline } from './timeline.ts';

const ROUNDS = 3;
/** A deploy may take this many times as long as the same work by hand. */
const ALLOWED_RATIO: Record<Baseline, number> = { same: 1.2, plain: 2 };
const DESCRIPTIONS: Record<Baseline, string> = { same: 'the same pods', plain: 'plain pods' };

type Progress = (text: string) => void;

export const deploy: Bench = {
  title: 'deploy with nothing changed and with one line changed, and install to the first login',
  async run(progress) {
    execFileSync(join(clusterFolder, 'prepare'), { stdio: 'ignore' });
    await using holdfast = await startHoldfast({ env: OWN_CLUSTER });
    return [
      ...(await redeploys(holdfast, progress)),
      { name: 'deploy.install', goal: 10, ...(await timeToFirstLogin(holdfast, progress)) },
    ];
  },
};

async function redeploys(holdfast: Holdfast, progress: Progress): Promise<Measurement[]> {
  await using shop = await startShop(holdfast);
  const unchanged: number[] = [];
  const changed: number[] = [];
  const byHand: Record<Baseline, number[]> = { same: [], plain: [] };
  for (let round = 1; round <= ROUNDS; round++) {
    const time = async (what: string, work: (timeline: Timeline) => Promise<void>): Promise<number> => {
      using timeline = await startTimeline(holdfast.client, shop.namespace);
      await work(timeline);
      const seconds = timeline.note('done');
      progress(`${what}: ${seconds.toFixed(2)} s`);
      if (round === ROUNDS) for (const line of timeline.lines()) progress(line);
      return seconds;
    };
    changed.push(await time('one line changed', afterChange(shop, shop.deploy)));
    unchanged.push(await time('nothing changed', shop.deploy));
    for (const baseline of BASELINES) {
      const release = afterChange(shop, (notes) => shop.releaseByHand(baseline, notes));
      byHand[baseline].push(await time(`by hand, ${DESCRIPTIONS[baseline]}`, release));
    }
  }
  return [
    {
      name: 'deploy.unchanged',
      value: median(unchanged),
      unit: 's',
      goal: 3,
      about: `median, ${spread(unchanged)}`,
    },
    ...BASELINES.map((baseline) => ({
      name: `deploy.changed.${baseline}`,
      value: median(changed),
      unit: 's',
      peer: median(byHand[baseline]),
      goal: ALLOWED_RATIO[baseline] * median(byHand[baseline]),
      about: `median, ${spread(changed)}; against a release by hand of ${DESCRIPTIONS[baseline]}, ${spread(byHand[baseline])}`,
    })),
  ];
}

/** Each change is a new one, so neither side finds the other's layer in the builder, the registry or a node. */
function afterChange(shop: Shop, work: Shop['deploy']): Shop['deploy'] {
  return async (timeline) => {
    await shop.changeOneLine();
    await work(timeline);
  };
}
