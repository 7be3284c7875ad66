/** A worker thread that runs one operator simulation after another. It has Node's clocks to itself. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { parentPort, workerData } from 'node:worker_threads';
import { told } from '../stories.ts';
import { FAULTY } from './faulty-controllers.ts';
import { processStory } from './process-story.ts';

export interface ProcessStories {
  readonly seeds: readonly number[];
  /** The number of faults in each run. */
  readonly faults: number;
  /** How the controllers are broken: a key of `FAULTY`. */
  readonly faulty?: string;
}

export interface ProcessesTold {
  /** How often a controller began to lead. */
  readonly terms: number;
  /** A digest of each run's log, including the times. */
  readonly logs: readonly string[];
}

async function tell({ seeds, faults, faulty = '' }: ProcessStories): Promise<ProcessesTold> {
  const undisturbed = (await told(0, 0)).state();
  FAULTY[faulty]?.makeFaulty();
  let terms = 0;
  const logs: string[] = [];
  for (const seed of seeds) {
    const story = await processStory(seed, faults);
    assert.deepEqual({ seed, ...story.cluster.state() }, { seed, ...undisturbed });
    assert.equal(story.cluster.condition('Ready')?.status, 'True', `seed ${seed}`);
    terms += story.terms;
    logs.push(createHash('sha256').update(story.log.join('\n')).digest('hex'));
  }
  return { terms, logs };
}

parentPort?.postMessage(await tell(workerData as ProcessStories), []);
