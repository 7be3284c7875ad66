/** Loses a cluster and its registry, and follows docs/disaster-recovery.md. Each test continues from the previous one. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import {
  MAIL_PASSWORD,
  PAGE,
  pagesOf,
  PRODUCTION,
  RecoveringUser,
  type WikiContent,
} from './support/recovering-user.ts';

const LOST_CLUSTER = 'The cluster or the namespace is lost';
const REMINDER = /the backup key exists only here/;

describe('a lost cluster', () => {
  const resources = new AsyncDisposableStack();
  let user: RecoveringUser;
  let content: WikiContent;
  before(async () => void (user = await RecoveringUser.start(resources)));
  after(() => resources.disposeAsync());

  it('has a page whose commands are all run here, in lost-machine.soak.ts or in lost-resources.soak.ts', () => {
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
    assert.match(await user.must('holdfast deploy production'), REMINDER);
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
    assert.match(output, /\] build \S+shop-web.*\] install the controller.*\] store your login .* shop\//s);
    assert.doesNotMatch(
      output,
      new RegExp(`${MAIL_PASSWORD}|${user.s3.env.AWS_SECRET_ACCESS_KEY}|${REMINDER.source}`),
    );
    assert.deepEqual(await user.content(), content);
    await user.untilBackedUp();
    await user.follow('Afterwards');
  });

  it('stays ready after a restore that undoes no migration', async () => {
    await user.must(`holdfast database shell -e 'DROP TABLE pages' ${PRODUCTION}`);
    assert.doesNotMatch(
      await user.must(`holdfast restore --before 'DROP TABLE pages' --yes ${PRODUCTION}`),
      /held/,
    );
    assert.deepEqual(await user.content(), content);
    await user.kubectl('wait', 'app/shop', '--for=condition=Ready', '--timeout=120s');
  });

  it('names a pod that cannot pull, and takes the corrected file when it is run again', async () => {
    await user.untilBackedUp();
    await user.loseClusterAndRegistry();
    await user.app.write('wrong.yaml', 'imagePullSecrets: [{ name: missing }]\n');
    const wrong = user
      .commandsOf(LOST_CLUSTER)
      .replace('--yes', '--yes --values wrong.yaml > ~/output 2>&1 &');
    await user.must(
      `${wrong}\nuntil grep -qs 'waiting for the backup pod: pod .*Pull' ~/output; do kill -0 $!; sleep 1; done; kill -KILL $!`,
    );
    await user.follow(LOST_CLUSTER);
    assert.deepEqual(await user.content(), content);
  });
});
