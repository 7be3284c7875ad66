/** `capacity` with `--context` sees the database through its agent, and names a bottleneck that is put there. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { Community } from './support/community.ts';
import { query } from './support/database-access.ts';
import { startHoldfast } from './support/holdfast.ts';
import { shopFolder } from './support/shop-folder.ts';

const SCENARIO = new URL('../../examples/community/capacity.yaml', import.meta.url);
/** This allows for starting a pod on a busy machine, in ms. */
const VERB_TIMEOUT = 400_000;

test('a slow statement is named as the limit, without its values, and of several servers the primary is watched', async () => {
  await using holdfast = await startHoldfast();
  await using app = await Community.in(holdfast, 'capacity');
  await app.apply();
  await using folder = await shopFolder(holdfast.cluster);
  const onlyPayments = (await readFile(SCENARIO, 'utf8')).replace('weight: 10\n', 'weight: 10000\n');
  await folder.write('capacity.yaml', `target: { within: 500ms }\n${onlyPayments}`);
  await app.ready();
  await query(app, "CREATE TRIGGER slow BEFORE INSERT ON transfers FOR EACH ROW DO SLEEP(0.25), 'hunter'");
  const measured = async (time: string): Promise<string> => {
    const place = ['--context', '.', '--namespace', app.namespace];
    const args = ['capacity', '--for', time, '--users', '2000', '--json', ...place];
    const { code, stdout, stderr } = await folder.run(args, VERB_TIMEOUT);
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  };
  const stdout = await measured('1m');
  const { limit, sentence } = JSON.parse(stdout) as Record<'limit' | 'sentence', string>;
  assert.equal(limit, 'slow-statement', stdout);
  assert.match(sentence, /^One MariaDB serves \d+ users/);
  assert.doesNotMatch(stdout, /hunter/);

  await app.apply(({ database }) => (database['topology'] = 'replication'));
  await app.quiet();
  const switched = await folder.run(
    ['database', 'switchover', '--context', '.', '--namespace', app.namespace],
    VERB_TIMEOUT,
  );
  assert.equal(switched.code, 0, switched.stderr);
  await app.quiet();
  assert.match(await measured('10s'), /"sentence":"A MariaDB with 2 replicas serves.*"statement":"DO SLEEP/);
});
