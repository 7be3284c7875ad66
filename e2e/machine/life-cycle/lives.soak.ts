/**
 * Seeded lives of the fixed applications and of a random one, with the installed package. HOLDFAST_LIFE_DECKS sets how often each
 * event happens in all of them together.
 * To repeat a single life, add the number from its name as HOLDFAST_LIFE.
 */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { installPackage } from '../../kubernetes/support/new-user.ts';
import { randomFrom } from '@holdfast/testing/random';
import { APPLICATIONS, nameOf, randomApplication } from './applications.ts';
import { dealEvents, live } from './life.ts';

const seed = Number(process.env['HOLDFAST_SEED'] ?? 1);
const decks = Number(process.env['HOLDFAST_LIFE_DECKS'] ?? 2);
const only = process.env['HOLDFAST_LIFE']?.split(',').map(Number);

describe(`life cycles on a machine (seed ${seed})`, { concurrency: availableParallelism() }, () => {
  let home: string;
  before(async () => {
    home = await mkdtemp(join(tmpdir(), 'holdfast-life-'));
    await writeFile(join(home, 'package.json'), '{}');
    await installPackage(home);
  });
  after(() => rm(home, { recursive: true }));

  const random = randomFrom(seed);
  const applications = [...APPLICATIONS, randomApplication(random)];
  const dealt = dealEvents(applications, decks, random);
  for (const [index, application] of applications.entries()) {
    const events = dealt[index] ?? [];
    if (only?.includes(index) ?? true)
      it(`life ${index}: ${nameOf(application)}`, async (t) => {
        const program = join(home, 'node_modules/holdfast/bin/holdfast.js');
        t.diagnostic((await live({ application, events, seed }, program)).join(', '));
      });
  }
});
