/** Deploys the `holdfast.yaml` of the README, fails its database over, and restores it. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { it } from 'node:test';
import { stringify } from 'yaml';
import { S3Server } from '@holdfast/backup/testing/s3-server';
import { until } from '@holdfast/testing/until';
import { DeployedFolder, WITHIN } from '../../support/deployed-folder.ts';
import { migrationsWithMembers } from '../../support/example.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { logInsWork } from '../../support/members.ts';
import { Writer } from '../../support/writer.ts';

const PAYMENTS = "SELECT idempotency_key FROM transfers WHERE purpose LIKE 'payment-%' ORDER BY 1";

/** What the README leaves to its reader: the images, the variable and the ledger that the example needs, and where S3 is. */
function valuesFor({ endpoint }: S3Server): string {
  return stringify({
    services: {
      login: { image: 'localhost/community/login:1', env: { TOKEN_KEY: { generate: 32 } } },
      community: {
        image: 'localhost/community/community:1',
        env: { TOKEN_KEY: { service: 'login', key: 'TOKEN_KEY' } },
      },
    },
    ledger: { store: 'database' },
    backup: { endpoint, secret: 's3' },
  });
}

export function readme(resources: AsyncDisposableStack): void {
  it("the README's file is deployed, keeps every payment through a failover, and is restored", async () => {
    const [, file = ''] = /```yaml\n([^]*?)```/.exec(await readFile('README.md', 'utf8')) ?? [];
    const holdfast = await sharedHoldfast.get();
    const s3 = resources.use(await S3Server.start(holdfast.host));
    const migrations = Object.entries(await migrationsWithMembers()).map(
      ([name, sql]) => [`migrations/${name}`, sql] as const,
    );
    const files = { ...Object.fromEntries(migrations), 'test.yaml': valuesFor(s3) };
    const app = resources.use(await DeployedFolder.create(holdfast, 'readme', file, files));
    await app.setSecret('s3', s3.env);

    const primary = async (): Promise<string | undefined> =>
      (await app.status('community'))?.database.members?.find(({ role }) => role === 'primary')?.id;
    const payments = async (): Promise<string[]> =>
      (await app.must('database', 'shell', '-e', PAYMENTS)).match(/payment-[\w-]+/g) ?? [];

    await app.must('deploy', '--values', 'test.yaml');
    await app.untilHealthy('database');
    await app.untilHealthy('backup');
    const url = (await app.url('community')).slice(0, -1);
    await logInsWork(url);

    const first = (await primary()) ?? assert.fail('there is no primary');
    const writer = await Writer.start(url, 'member-1@example.org', 'member-2@example.org');
    try {
      await writer.untilPaid();
      await app.kubectl('delete', 'pod', first, '--grace-period=0', '--force');
      await until('another is the primary', WITHIN, async () => ((await primary()) ?? first) !== first);
      await writer.untilPaid();
    } finally {
      await writer.end();
    }
    const kept = await payments();
    assert.deepEqual(
      writer.acknowledged.filter((key) => !kept.includes(key)),
      [],
    );

    await app.must('database', 'shell', '-e', 'TRUNCATE TABLE transfers');
    assert.deepEqual(await payments(), []);
    await app.must('restore', '--before', 'TRUNCATE TABLE transfers', '--yes');
    assert.deepEqual(await payments(), kept);
  });
}
