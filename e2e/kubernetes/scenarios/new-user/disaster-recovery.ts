/**
 * Loses a cluster and its registry, and then one part of the installation at a time, and follows docs/operations/disaster-recovery.md and the
 * messages. Each test continues from the previous one.
 */
import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { until } from '@holdfast/testing/until';
import { sharedCluster } from '../../support/journey.ts';
import {
  MAIL_PASSWORD,
  PAGE,
  pagesOf,
  PRODUCTION,
  RecoveringUser,
  type WikiContent,
} from '../../support/recovering-user.ts';
import { removeNamespace } from '../../support/remove-namespace.ts';

const LOST_CLUSTER = 'The cluster or the namespace is lost';
const WITHIN = 300_000;
const DATABASE = '--selector=app.kubernetes.io/name=database';
const REMINDER = /the backup key exists only here/;

export function disasterRecovery(resources: AsyncDisposableStack): void {
  let user: RecoveringUser;
  let content: WikiContent;
  before(async () => {
    // The cluster that takes the place of the lost one has neither the journey's images nor its nodes.
    resources.defer(() => sharedCluster.end());
    user = await RecoveringUser.start(resources);
  });

  it('has a page whose commands are all run here or in lost-machine.ts', () => {
    assert.deepEqual(
      [...PAGE.keys()],
      [
        'Before a disaster',
        LOST_CLUSTER,
        'The machine is lost',
        "The database's data is lost",
        'A secret is lost, or the key has turned up',
        'Afterwards',
      ],
    );
  });

  it('is deployed, and reminds of its key until that is exported', async () => {
    await user.setSecrets();
    assert.match(await user.must('holdfast deploy production --copy-login'), REMINDER);
    assert.match(await user.must(`holdfast status ${PRODUCTION}`), REMINDER);
    assert.match((await user.run(`holdfast doctor ${PRODUCTION}`)).output, REMINDER);
    await user.untilBackedUp();
    await user.follow('Before a disaster');
    await user.kubectl('wait', 'app/shop', '--for=jsonpath={.status.backup.keyExported}=true');
    assert.doesNotMatch((await user.run(`holdfast doctor ${PRODUCTION}`)).output, REMINDER);
    await user.write('a', 'b');
    content = await user.content();
    assert.deepEqual([content.pages, content.mail], [pagesOf('a', 'b'), MAIL_PASSWORD]);
  });

  it('is restored with one command on an empty cluster and an empty registry', async (t) => {
    await user.loseClusterAndRegistry();
    const output = await user.follow(LOST_CLUSTER);
    t.diagnostic(output.replaceAll(/^ {4}.*\n/gm, ''));
    assert.match(output, /\] build \S+shop-web.*\] store your login .* shop\/.*\] install the controller/s);
    assert.doesNotMatch(
      output,
      new RegExp(`${MAIL_PASSWORD}|${user.s3.env.AWS_SECRET_ACCESS_KEY}|${REMINDER.source}`),
    );
    assert.deepEqual(await user.content(), content);
    await user.untilBackedUp();
    await user.follow('Afterwards');
  });

  describe('an installation that loses', () => {
    const untilStatus = (pattern: RegExp): Promise<void> =>
      until(`the status says ${pattern.source}`, WITHIN, async () =>
        pattern.test((await user.run(`holdfast status ${PRODUCTION}`)).output),
      );
    /** An instance with other values may still be draining. */
    const untilOriginal = (): Promise<void> =>
      until('the application has its content', WITHIN, async () =>
        isDeepStrictEqual(await user.content(), content),
      );

    before(() => user.untilBackedUp());

    it("the database's claims is told to restore, which works", async () => {
      await user.kubectl('delete', 'pvc', DATABASE, '--wait=false');
      await user.kubectl('delete', 'pod', DATABASE, '--grace-period=1');
      await untilStatus(/holdfast restore --to latest/);
      await user.follow("The database's data is lost");
      assert.deepEqual(await user.content(), content);
      await user.untilBackedUp();
    });

    it('its generated Secret is warned, and the command in the warning brings it back', async () => {
      await user.kubectl('delete', 'secret', 'shop-generated');
      await untilStatus(/holdfast restore --secrets/);
      const [advice] =
        /holdfast restore --secrets.*/.exec((await user.run(`holdfast status ${PRODUCTION}`)).output) ?? [];
      assert.doesNotMatch(await user.must(`${advice} --yes`), /was missing/);
      await untilOriginal();
    });

    it('its other Secrets gets them back, and keeps its data', async () => {
      await user.kubectl('delete', 'secret', 'mail', 'shop-backup');
      await user.kubectl('wait', 'secret/shop-backup', '--for=create');
      await untilStatus(/another installation/);
      await user.follow('A secret is lost, or the key has turned up');
      assert.match(await user.must(`holdfast secret list ${PRODUCTION}`), /mail password +set/);
      await untilOriginal();
      await user.must(`holdfast backup now --take-over ${PRODUCTION}`);
      await user.untilBackedUp();
    });

    it('its namespace is not deployed empty, and a restore that was killed resumes', async () => {
      await removeNamespace(user.user.cluster, 'shop');
      await user.setCredentials();
      await user.must(`holdfast secret set mail password ${PRODUCTION}`, 'newer');
      const refused = await user.run('holdfast deploy production --copy-login');
      assert.equal(refused.code, 1, refused.output);
      assert.match(refused.output, /an empty database is not started.*restore --from s3:.*another path/s);
      assert.doesNotMatch(
        await user.kubectl('get', 'statefulsets,deployments', '-o=name'),
        /shop-database|shop-web/,
      );

      const restore = user.commandsOf(LOST_CLUSTER);
      const isReading = Promise.withResolvers<void>();
      user.s3.onRequest = (line) => {
        if (/^GET .*mbstream/.test(line)) isReading.resolve();
      };
      const killed = user.run(
        restore.replace('holdfast restore', () => 'echo $$ > ~/pid; exec holdfast restore'),
      );
      await Promise.race([isReading.promise, killed]);
      await user.must('kill -KILL "$(< ~/pid)"');
      assert.equal((await killed).code, null);
      assert.match(
        (await user.run('holdfast deploy production')).output,
        /is empty until a restore has finished/,
      );
      await user.must(restore);
      assert.deepEqual(await user.content(), { ...content, mail: 'newer' });
    });
  });
}
