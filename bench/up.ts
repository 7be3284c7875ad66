/** Measures `up`, from the start of the command until both services respond through the router. */
import { EMPTY_ASPIRE, type Bench } from './bench.ts';
import { Example } from './example.ts';
import { median, spread, type Measurement } from './measurement.ts';

const TIMES = 5;
const GOAL_SECONDS = 3;

export const up: Bench = {
  title: 'up --detach of the example until both services respond',
  async run(progress) {
    await using example = await Example.create();
    const cold = await timeUp(example);
    progress(`cold ${cold.answered.toFixed(2)} s`);
    const warm: Times[] = [];
    while (warm.length < TIMES) {
      await example.command('down');
      const times = await timeUp(example);
      progress(`warm ${times.answered.toFixed(2)} s`);
      warm.push(times);
    }
    return [warmAnswered(warm), warmEnded(warm), ...coldOnce(cold)];
  },
};

interface Times {
  /** The seconds until both services had responded, and until the command had exited. */
  readonly answered: number;
  readonly ended: number;
}

/** Waits for a login, which checks a password, and for the page. */
async function timeUp(example: Example): Promise<Times> {
  const start = performance.now();
  const since = (): number => (performance.now() - start) / 1000;
  const [ended, ...answered] = await Promise.all([
    example.command('up', '--detach').then(since),
    example.loginAnswers().then(since),
    example.communityAnswers().then(since),
  ]);
  return { answered: Math.max(...answered), ended };
}

function warmAnswered(warm: readonly Times[]): Measurement {
  const values = warm.map(({ answered }) => answered);
  return {
    name: 'up.warm',
    value: median(values),
    unit: 's',
    peer: EMPTY_ASPIRE.start,
    goal: GOAL_SECONDS,
    about: `first response of both services, median, ${spread(values)}; peer: ${EMPTY_ASPIRE.name}, published`,
  };
}

function warmEnded(warm: readonly Times[]): Measurement {
  const values = warm.map(({ ended }) => ended);
  const about = `until the command exits, median, ${spread(values)}`;
  return { name: 'up.warm.command', value: median(values), unit: 's', about };
}

function coldOnce({ answered }: Times): Measurement[] {
  const about = 'the first start, which initialises the database; one run';
  return [{ name: 'up.cold', value: answered, unit: 's', about }];
}
