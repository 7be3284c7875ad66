import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Archive } from '../src/archive/archive.ts';
import { entryName, mergedName, RANGE_ENTRIES } from '../src/archive/format.ts';
import { identitiesIn } from '../src/archive/keys.ts';
import { MERGE_AFTER } from '../src/archive/merge-log.ts';
import { FolderStore } from '../src/store/folder-store.ts';
import { until } from '@holdfast/testing/command';
import { inSoak } from '@holdfast/testing/soak';
import { ageKey, createShop, idsIn, IN_FOLDER, mark, must, order, restoreByHand, start } from './shop.ts';

/** Adds the entries of an idle application, until the first range is full and old enough to be merged. */
async function age(archive: Archive): Promise<void> {
  for (let head = (await archive.head()) ?? assert.fail(); head.number < RANGE_ENTRIES + 2;) {
    const {
      number,
      digest: previous,
      writer,
      token,
      segment,
      position,
      totals,
      state,
      server,
      settings,
    } = head;
    const time = head.time + (number === RANGE_ENTRIES ? MERGE_AFTER : 0);
    const same = { writer, token, segment, position, totals, state, server, settings };
    head = (await archive.append({ number: number + 1, previous, time, ...same })) ?? assert.fail();
  }
}

test('the backup process merges old entries, and a restore reads them', async () => {
  const { identity, recipient } = ageKey();
  // Encrypting and checking a whole range takes seconds of CPU.
  const recipients = inSoak([recipient], []);
  await using app = await createShop({
    backup: `${IN_FOLDER}${recipients.map((key) => `, encrypt: [${key}]`).join('')}`,
    files: { 'key.txt': identity },
  });
  const folder = join(app.path, '../backups');
  await start(app);
  await order(app, 1);
  const time = await mark(app);
  await order(app, 2);
  await mark(app);
  const identities = identitiesIn(await must(app, 'backup', 'key'), 'its key');
  await must(app, 'down');
  await age(new Archive(new FolderStore(folder), { identities, recipients }));
  await start(app);
  await until(
    'the first entries are merged',
    () => existsSync(join(folder, mergedName(1))) && !existsSync(join(folder, entryName(RANGE_ENTRIES))),
  );
  await must(app, 'restore', '--to', time, '--table', 'orders');
  assert.equal(await idsIn(app, 'orders_restored'), '1');
  if (inSoak(false, true)) return;
  const check = "sql -Ne 'SELECT GROUP_CONCAT(id) FROM shop.orders; SHUTDOWN'";
  assert.equal(await restoreByHand(app, { ARCHIVE: folder, KEY: '../key.txt' }, check), '1,2');
  await must(app, 'backup', 'verify');
});
