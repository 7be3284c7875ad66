/** Moves the example to a replica that Helm has installed, and back, while two members pay each other. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { it } from 'node:test';
import { parse } from 'yaml';
import { S3Server } from '@holdfast/backup/testing/s3-server';
import { inBucket, must, start } from '@holdfast/backup/testing/shop';
import { until } from '@holdfast/testing/until';
import { exampleApp } from '../../../machine/example/example-app.ts';
import { PaymentLoad } from '../../../machine/example/payment-load.ts';
import { logIn } from '../../../machine/example/session-load.ts';
import { query } from '../../../machine/services/application-database.ts';
import { DeployedFolder, WITHIN } from '../../support/deployed-folder.ts';
import { APP_CHART_IMAGE } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';

export function siteExample(): void {
  it('every acknowledged payment is in the database and the ledger after both moves', async (t) => {
    const holdfast = await sharedHoldfast.get();
    await using s3 = await S3Server.start(holdfast.host);
    await using machine = await exampleApp([
      ['# backup: { to: ./backups }', `backup: { ${inBucket(s3)}, secret: s3, site: {} }`],
      ['drain: 30s', 'drain: 30m'],
    ]);
    for (const [key, value] of Object.entries(s3.env))
      await machine.write(`.holdfast/secrets/s3/${key}`, value);
    await start(machine);
    const file = await readFile(join(machine.path, 'holdfast.yaml'), 'utf8');
    const files = { 'key.txt': await must(machine, 'backup', 'key') };
    await using cluster = await DeployedFolder.create(holdfast, 'west', file, files);
    await cluster.kubectl('create', 'secret', 'generic', 's3', `--from-file=${machine.state.secrets}/s3`);
    const install = ['install', 'community', 'charts/app', `--namespace=${cluster.namespace}`];
    const { code, output } = await holdfast.helm('helm4', install, {
      ...(parse(file) as object),
      global: { holdfast: { image: APP_CHART_IMAGE } },
    });
    assert.equal(code, 0, output);
    await cluster.kubectl('wait', 'app/community', '--for=condition=SiteFollowing', '--timeout=200s');

    const paid: string[] = [];
    const payDuring = async (url: string, move: () => Promise<unknown>): Promise<void> => {
      const sessions = await logIn(url, ['alice@example.org', 'bob@example.org'], 'holdfast');
      const load = new PaymentLoad({ url, sessions, think: 200 });
      t.after(() => load.end());
      await until('they pay', WITHIN, async () => load.paid.length > 3);
      await move();
      await load.end();
      paid.push(...load.paid);
    };
    assert.equal((await cluster.run('site', 'promote')).code, 2);
    await payDuring((await machine.status()).url ?? '', () =>
      cluster.must('site', 'promote', '--key', 'key.txt'),
    );
    await payDuring(await cluster.url('community'), () => must(machine, 'site', 'promote'));
    // No instance waits out its drain time.
    await cluster.kubectl(
      'wait',
      'pods',
      '--selector=holdfast.dev/service',
      '--for=delete',
      '--timeout=200s',
    );

    const memos = (await query(machine, 'SELECT purpose AS memo FROM transfers')).map((row) => row['memo']);
    const count = (all: readonly unknown[], memo: string): number => all.filter((one) => one === memo).length;
    assert.deepEqual(
      paid.filter((memo) => count(memos, memo) < count(paid, memo)),
      [],
    );
    await until(
      'the ledger has them',
      WITHIN,
      async () => (await query(machine, 'SELECT seq FROM holdfast_ledger_entry')).length === memos.length,
    );
    await must(machine, 'ledger', 'verify', 'transfers');
  });
}
