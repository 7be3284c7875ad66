/** Migrations on a cluster: by a Job, exactly once whatever ends its pod. Each test continues from the previous one. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { RESOURCE_TYPES } from '@holdfast/kube';
import type { Job, Pod } from '@holdfast/kubernetes/drills';
import { PaymentLoad } from '../../../machine/example/payment-load.ts';
import { logIn, SessionLoad } from '../../../machine/example/session-load.ts';
import { BETWEEN, CHANGED_CODE, codeOfBoth, RELEASE_FILES } from '../../../machine/example/version-before.ts';
import { buildImages } from '../../support/cluster.ts';
import { Community, exampleMigrations, type Files, type Change } from '../../support/community.ts';
import { connect, query } from '../../support/database-access.ts';
import { twoOfEach } from '../../support/example.ts';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import {
  assertUnharmedIn,
  crew,
  everybodyAnswers,
  logInsWork,
  membersSql,
  PASSWORD,
  startLoad,
} from '../../support/members.ts';
import { loadWithFile } from '../../support/more-tags.ts';
import { killIn } from '../../support/pod-processes.ts';
import { isReady, READY_WITHIN } from '../../support/test-app.ts';

/** The statement goes on for this many seconds after the test has released its lock. */
const SLOW = 8;
const markBy = (mark: string, lock: string): string =>
  `UPDATE members SET name = CONCAT(name, '${mark}') WHERE id = 1 AND GET_LOCK('${lock}', 600) = 1 AND SLEEP(${SLOW}) = 0;\n`;

const INDEX_FILE = 'V3.2__index.sql';
const indexesBy = (columns: string): string =>
  `-- for the list\nCREATE INDEX members_name ON members (name);\nCREATE INDEX members_by ON members (${columns});\n`;

function withCode(tag: string): Change {
  return ({ services }) => (services.community.image = `localhost/community/community:${tag}`);
}

export function migrations(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let app: Community;
  /** What has been asked for so far. */
  let files: Files;

  // The application begins as it was before its last release, which renames a column.
  before(async () => {
    holdfast = await sharedHoldfast.get();
    const file = { path: `app/examples/community/${CHANGED_CODE}`, text: (await codeOfBoth()).before };
    await loadWithFile(holdfast.cluster, (await buildImages()).community, 'before', file);
    const earlier = Object.entries(await exampleMigrations()).filter(
      ([name]) => !RELEASE_FILES.some((later) => later === name),
    );
    files = {
      ...Object.fromEntries(earlier),
      [`${BETWEEN}__more.sql`]: membersSql(40),
      [INDEX_FILE]: indexesBy('nmae'),
    };
    app = resources.use(await Community.in(holdfast, 'migrations', files));
    await app.apply((spec) => {
      twoOfEach(spec);
      withCode('before')(spec);
    });
  });

  /** Adds files and asks for the set that they make. */
  const add = async (name: string, more: Record<string, string>): Promise<void> => {
    files = { ...files, ...more };
    await app.migrateBy(name, files);
    await app.apply();
  };
  const nameOfFirst = async (): Promise<string> =>
    String((await query(app, 'SELECT name FROM members WHERE id = 1'))[0]?.['name']);
  /** The pod that runs a slow statement now. */
  const migrator = async (): Promise<Pod> => {
    await app.until('the slow statement runs', 90_000, async () => {
      const running = await query(
        app,
        "SELECT COUNT(*) AS n FROM information_schema.processlist WHERE info LIKE '/* holdfast migration */ UPDATE members%SLEEP%'",
      );
      return Number(running[0]?.['n']) > 0;
    });
    const running = async (): Promise<Pod | undefined> =>
      (await app.pods('migrations')).find(({ status }) => status?.phase === 'Running');
    await app.until('its pod is known to run', 30_000, async () => (await running()) !== undefined);
    const pod = await running();
    assert.ok(pod);
    return pod;
  };
  /** Adds a migration that cannot complete before `interrupt` has returned, however slow the machine is. */
  const interrupted = async (
    { name, file, mark }: { name: string; file: string; mark: string },
    interrupt: (pod: Pod) => Promise<void>,
  ): Promise<void> => {
    const holder = await connect(app);
    try {
      await holder.query('DO GET_LOCK(?, 0)', [name]);
      await add(name, { [file]: markBy(mark, name) });
      await interrupt(await migrator());
    } finally {
      await holder.end();
    }
  };

  it('reports where one failed to every waiting client, and resumes once it is fixed', async () => {
    const message = await app.reported('Stalled', 'MigrationFailed');
    assert.match(message, /V3\.2__index\.sql:3: MariaDB's error 1072/);
    assert.doesNotMatch(message + (await app.kubectl('get', 'events')), /nmae/);
    assert.match(
      await app.kubectl('get', 'apps', '-o', 'jsonpath={.items[*].status.stalledBecause}'),
      /V3\.2__index\.sql:3: .*nmae.*CREATE INDEX members_by ON members \(nmae\)/s,
    );
    const waiting = (await app.pods()).filter(
      ({ metadata }) => metadata.labels?.['holdfast.dev/service'] !== undefined,
    );
    assert.equal(waiting.length, 4);
    assert.ok(waiting.every((pod) => !isReady(pod)));
    await app.until('every init container says why it waits', 60_000, async () => {
      const said = await Promise.all(
        waiting.map(({ metadata }) => app.kubectl('logs', metadata.name, '--container=wait-for-migrations')),
      );
      return said.every((text) => /V3\.2__index\.sql:3/.test(text));
    });
    await add('fixed', { [INDEX_FILE]: indexesBy('email, name') });
    await app.ready();
    const indexes = await query(
      app,
      "SHOW INDEX FROM members WHERE Key_name LIKE 'members\\_%' AND Seq_in_index = 1",
    );
    assert.deepEqual(
      indexes.map((row) => String(row['Key_name'])).toSorted((a, b) => a.localeCompare(b)),
      ['members_by', 'members_email', 'members_name'],
    );
  });

  it('applies a contract when the last instance of the previous version has stopped, and fails no request', async (t) => {
    const url = await app.url();
    await logInsWork(url);
    const sessions = await logIn(url, crew(0, 40), PASSWORD);
    const users = new SessionLoad({ url, sessions: sessions.slice(20), think: 1_000 });
    const payers = new PaymentLoad({ url, sessions: sessions.slice(0, 20), think: 1_000 });
    const oldPods = await namesOf(app, 'community');
    let lastSeen = 0;
    try {
      files = { ...files, ...(await exampleMigrations()) };
      await app.migrateBy('renamed', files);
      await app.apply(withCode('1'));
      const reported = new Set<string | undefined>();
      await app.until('the contract is applied', READY_WITHIN, async () => {
        // They were there after the question: the answer may have taken any time.
        const asked = Date.now();
        const now = await namesOf(app, 'community');
        if (now.some((name) => oldPods.includes(name))) lastSeen = asked;
        const { status, reason } = (await app.condition('SchemaContracted')) ?? {};
        reported.add(reason);
        return status === 'True';
      });
      assert.ok(reported.has('Pending'), 'it was told that the contract waits');
      await app.ready();
      await app.apply((spec) => {
        spec.migrations = { path: './migrations', configMap: 'migrations-fixed' };
        withCode('before')(spec);
      });
      const closed = await app.reported('Stalled', 'MigrationFailed');
      assert.match(closed, /V6__no_memo\.sql is applied but no longer among the migrations/);
      await everybodyAnswers(users);
    } finally {
      await Promise.all([users.end(), payers.end()]);
    }
    await app.apply((spec) => {
      spec.migrations = { path: './migrations', configMap: 'migrations-renamed' };
      withCode('1')(spec);
    });
    await app.ready();
    assert.deepEqual(payers.failed, []);
    await assertUnharmedIn(app, users);
    const words = await query(app, "SELECT purpose FROM transfers WHERE purpose LIKE 'payment %'");
    assert.deepEqual(words.map(({ purpose }) => String(purpose)).toSorted(), payers.paid.toSorted());
    const [contract] = await query(
      app,
      "SELECT TIMESTAMPDIFF(MICROSECOND, '1970-01-01', started_at) / 1000 AS begun FROM holdfast_migration WHERE version = '6' AND statement = 1",
    );
    const ahead = Number(contract?.['begun']) - lastSeen;
    assert.ok(lastSeen > 0 && ahead >= 0, `the contract began ${-ahead} ms before the last old pod was gone`);
    t.diagnostic(
      `${payers.paid.length} payments, ${users.answered} other answers, contract ${ahead} ms after`,
    );
  });

  it('replaces a pod of a service that the release with the contract has not changed', async () => {
    const old = await namesOf(app, 'login');
    await app.kubectl('delete', 'pod', old[0] ?? '');
    await app.until('its replacement is ready', READY_WITHIN, async () =>
      (await app.pods('login')).some((pod) => isReady(pod) && !old.includes(pod.metadata.name)),
    );
    await app.ready();
  });

  it('applies each once when its pod is evicted in the middle', async () => {
    await using load = await startLoad(await app.url(), crew(0, 40));
    await interrupted({ name: 'evicted', file: 'V9__slow.sql', mark: '!' }, async ({ metadata }) => {
      assert.equal(await app.client.evict(metadata), 'evicted');
    });
    await app.ready();
    assert.equal(await nameOfFirst(), 'Alice!');
    await assertUnharmedIn(app, load);
  });

  it('applies each once when the migrator is killed in the middle', async () => {
    await interrupted({ name: 'killed', file: 'V10__slow.sql', mark: '?' }, (pod) => killIn(pod, 'migrate'));
    await app.ready();
    assert.equal(await nameOfFirst(), 'Alice!?');
    const jobs = await app.client.list<Job>(RESOURCE_TYPES.Job, { namespace: app.namespace });
    assert.ok(
      jobs.items.some(({ status }) => status?.failed === 1),
      'its first pod failed',
    );
  });

  it('applies each once when the node of the migrator is switched off in the middle', async () => {
    const database = await app.readyPod('database');
    const home = database.spec.nodeName ?? '';
    await holdfast.cluster.kubectl(['cordon', home]);
    const { cluster } = holdfast;
    try {
      let node = 0;
      await interrupted({ name: 'node-off', file: 'V11__slow.sql', mark: '.' }, async (pod) => {
        node = Number((pod.spec.nodeName ?? '').replace('node', ''));
        assert.notEqual(`node${node}`, home);
        await cluster.killNode(node);
      });
      await cluster.kubectl(['uncordon', home]);
      try {
        await app.ready();
        assert.equal(await nameOfFirst(), 'Alice!?.');
      } finally {
        await cluster.reviveNode(node);
      }
    } finally {
      await cluster.kubectl(['uncordon', home]);
    }
  });
}

async function namesOf(app: Community, service: string): Promise<string[]> {
  return (await app.pods(service)).map(({ metadata }) => metadata.name);
}
