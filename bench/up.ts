/** Measures `up --detach` until the command reports that everything is ready. */
import type { Bench } from './bench.ts';
import { Example } from './example.ts';
import { median, spread } from './measurement.ts';
import { scriptOf, timeScript } from './side-by-side.ts';

const TURNS = 5;
const GOAL_RATIO = 1.5;

export const up: Bench = {
  title: 'up --detach of the example, against a script that starts the same processes side by side',
  async run(progress) {
    await using example = await Example.create();
    const cold = await timeUp(example);
    const warm: number[] = [];
    const peer: number[] = [];
    while (warm.length < TURNS) {
      const script = await scriptOf(example);
      await example.command('down');
      peer.push(await timeScript(script));
      warm.push(await timeUp(example));
      progress(`up ${warm.at(-1)?.toFixed(2)} s, script ${peer.at(-1)?.toFixed(2)} s`);
    }
    return [
      {
        name: 'up.warm',
        value: median(warm),
        unit: 's',
        peer: median(peer),
        goal: GOAL_RATIO * median(peer),
        about: `median, ${spread(warm)}; peer: the script, ${spread(peer)}`,
      },
      {
        name: 'up.cold',
        value: cold,
        unit: 's',
        about: 'the first start, which initializes the database; one run',
      },
    ];
  },
};

async function timeUp(example: Example): Promise<number> {
  const start = performance.now();
  await example.command('up', '--detach');
  const seconds = (performance.now() - start) / 1000;
  await Promise.all([example.loginAnswers(), example.communityAnswers()]);
  return seconds;
}
