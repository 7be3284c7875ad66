/** Backs an application up to S3, and restores it elsewhere. Each test continues from the previous one. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, it } from 'node:test';
import type { S3Server } from '@holdfast/backup/testing/s3-server';
import { assertRefused } from '@holdfast/backup/testing/shop';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { until } from '@holdfast/testing/until';
import { WITHIN } from '../../support/deployed-folder.ts';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { DEPLOY, Shop, shopInS3 } from './installations.ts';

export function inS3(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let s3: S3Server;
  let shop: Shop;
  before(async () => {
    holdfast = await sharedHoldfast.get();
    ({ s3, shop } = await shopInS3.get());
    resources.defer(async () => {
      s3.behaviour = 'correct';
      await shop.sql('DROP TABLE IF EXISTS orders');
    });
    await shop.sql('CREATE TABLE orders (id INT PRIMARY KEY); INSERT INTO orders VALUES (1), (2)');
  });

  it('passes the drill', async () => {
    await shop.must('drill', 'restore');
  });

  it('reports an unreachable store in the exit code, a condition and an Event', async () => {
    s3.behaviour = 'away';
    await shop.sql('INSERT INTO orders VALUES (3)');
    await shop.kubectl('wait', 'app/shop', '--for=condition=BackedUp=False', '--timeout=120s');
    assertRefused(await shop.run('status'), 1, /are not archived: s3:\/\/backups\/shop cannot be reached/);
    await until('there is an Event', WITHIN, async () =>
      /Warning +BackupFailed/.test(await shop.kubectl('get', 'events')),
    );
    s3.behaviour = 'correct';
    await shop.kubectl('wait', 'app/shop', '--for=condition=BackedUp', '--timeout=120s');
  });

  it('names all that a copy lacks before it changes anything, with commands that provide it', async (t) => {
    await using staging = await holdfast.namespace('lacking');
    const env = '{ MAIL: { secret: mail, key: password }, MODE: { configMap: modes, key: KEY } }';
    const read = (name: string): string => readFileSync(join(shop.folder.path, name), 'utf8');
    await using folder = await AppFolder.create(read('holdfast.yaml'), {
      files: {
        'page.html': read('page.html'),
        'vars.env': read('vars.env'),
        'lacking.yaml': `services: { web: { env: ${env} } }\n`,
      },
      env: { AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '', KUBECONFIG: holdfast.cluster.kubeconfig },
    });
    const original = new Shop(holdfast, folder, shop.namespace);
    const refusal = async (): Promise<string> => {
      const result = await original.run('restore', '--into', staging.name, '--values', 'lacking.yaml');
      assertRefused(result, 2, /--keep vars\.env/);
      return result.stderr;
    };
    const first = await refusal();
    t.diagnostic(first);
    assert.match(first, /s3 AWS_ACCESS_KEY_ID.*s3 AWS_SECRET_ACCESS_KEY.*mail password.*configmap modes/s);
    assert.equal(await holdfast.cluster.kubectl(['get', 'apps,secrets', '-n', staging.name, '-o=name']), '');
    for (const [, program, args = ''] of first.matchAll(/^ {4}(holdfast|kubectl) (.+?)(?: +#.*)?$/gm)) {
      if (program === 'kubectl') await holdfast.cluster.kubectl(args.split(' '));
      else assert.equal((await folder.pipe('value', args.split(' '))).code, 0, args);
    }
    assert.doesNotMatch(await refusal(), /secret set|kubectl/);
  });

  it('makes a staging copy in another namespace, which has no backup', async () => {
    await using staging = await holdfast.namespace('staging');
    const copy = new Shop(holdfast, shop.folder, staging.name);
    const secretIn = (one: Shop, name: string): Promise<string> =>
      one.kubectl('get', `secret/${name}`, '-o=jsonpath={.data}');
    assertRefused(await copy.run('restore', '--into', shop.namespace), 2, /is not a staging copy/);
    assertRefused(
      await shop.run('restore', '--into', staging.name),
      2,
      /secrets in vars\.env.*--keep vars\.env/,
    );
    await shop.must('restore', '--into', staging.name, '--keep', 'vars.env');
    assert.notEqual(await secretIn(copy, 'shop-generated'), await secretIn(shop, 'shop-generated'));
    assert.equal(await secretIn(copy, 's3'), '');
    await copy.untilHealthy();
    assert.equal(await copy.ids(), '1,2,3');
    await copy.sql('INSERT INTO orders VALUES (100)');
    assertRefused(await copy.run('backup', 'now'), 2, /not backed up/);
    await copy.must(...DEPLOY);
    assert.equal(await copy.kubectl('get', 'app/shop', '-o=jsonpath={.spec.router.nodePort}'), '');
    assertRefused(await copy.run('backup', 'now', '--take-over'), 2, /not backed up/);
    await shop.must('backup', 'status');
  });
}
