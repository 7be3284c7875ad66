/** What can happen in an application's life. Each event changes the model as the manual promises. */
import assert from 'node:assert/strict';
import { until } from '@holdfast/testing/until';
import type { Random } from '@holdfast/testing/random';
import {
  backupLocation,
  FEATURES,
  hasDisk,
  type Application,
  type Release,
  hasAudit,
  hasCanaries,
} from './applications.ts';
import type { Owner } from './owner.ts';

type Event = (owner: Owner, random: Random) => Promise<void>;

function instancesAreReplaced({ application, model }: Owner): void {
  if (!application.handoff) model.sessionsMayEnd();
}

/** The new column's values depend on the server that computes them, and must never change afterwards. */
const ALLOWED = '-- holdfast: allow server-dependent to exercise repairs and base backups\n';

async function release(
  owner: Owner,
  change: Partial<Release> = {},
  beforeUp?: () => Promise<void>,
): Promise<void> {
  const { model } = owner;
  model.version = String(Number(model.version) + 1);
  const column = `token${model.version}`;
  const schema = [
    ...owner.release.schema,
    `${ALLOWED}ALTER TABLE payments ADD ${column} CHAR(36) DEFAULT UUID()`,
  ];
  await owner.edit({ version: model.version, schema, ...change });
  await beforeUp?.();
  await owner.up();
  model.columns.push(column);
  instancesAreReplaced(owner);
}

async function failedRelease(owner: Owner, change: Partial<Release>): Promise<void> {
  const before = owner.release;
  await owner.edit(change);
  await owner.up(1);
  await owner.exits(1, 'holdfast status');
  await owner.check();
  await owner.edit(before);
  await owner.up();
}

/** Takes the data back to the present after `meanwhile`, with a command that gets the time. */
async function goBack(
  owner: Owner,
  meanwhile: () => Promise<unknown>,
  line: (time: string) => string,
): Promise<void> {
  const time = await owner.untilArchived();
  const data = structuredClone(owner.model.data);
  await meanwhile();
  await owner.untilArchived();
  await owner.advised(line(time));
  instancesAreReplaced(owner);
  owner.model.data = data;
}

async function untilComparedAndArchived(owner: Owner): Promise<void> {
  await owner.untilRedundant();
  await owner.untilArchived();
}

async function crashServer(owner: Owner, random: Random): Promise<void> {
  await owner.untilRedundant();
  const before = await owner.place.servers();
  const [id, kill] = random.pick([...before]);
  await kill();
  await until('the server is replaced', 300_000, async () => {
    const now = await owner.place.servers();
    return now.size === before.size && !now.has(id);
  });
  await owner.untilRedundant();
  await owner.until("holdfast database shell -e 'DO 1'");
}

export const EVENTS = {
  release: (owner) => release(owner),
  'release with other settings': (owner) =>
    release(owner, { rowFormat: owner.release.rowFormat === 'compact' ? 'dynamic' : 'compact' }),
  'broken release': (owner) => failedRelease(owner, { version: 'broken' }),
  'broken migration': (owner) =>
    failedRelease(owner, {
      version: 'never',
      schema: [...owner.release.schema, 'ALTER TABLE nothing ADD a INT'],
    }),
  async rollback(owner) {
    const { version } = owner.release;
    await release(owner);
    await owner.edit({ version });
    await (owner.application.platform === 'deploy' ? owner.exits(0, 'holdfast rollback') : owner.up());
    // The next release still needs a column name of its own.
    const next = owner.model.version;
    owner.model.version = version;
    await owner.check();
    owner.model.version = next;
    await release(owner);
  },
  async scaling(owner) {
    await owner.exits(0, 'holdfast scale web=3');
    await owner.use();
    await owner.exits(0, 'holdfast scale web=2');
    instancesAreReplaced(owner);
  },
  async 'changed secret'(owner, random) {
    owner.model.mail = `mail ${random.next()}`;
    await owner.exits(0, 'holdfast secret set mail password', owner.model.mail);
    await (owner.application.platform ? owner.exits(0, 'holdfast restart web') : owner.up());
    instancesAreReplaced(owner);
  },
  async job(owner) {
    await release(owner);
    await owner.exits(0, 'holdfast job run interest');
    owner.model.paid(`interest-${owner.model.version}`, owner.application.volume);
  },
  async rotation(owner) {
    await owner.exits(0, 'holdfast database rotate');
    instancesAreReplaced(owner);
  },
  async switchover(owner) {
    await owner.untilRedundant();
    await owner.exits(owner.release.topology === 'single' ? 2 : 0, 'holdfast database switchover');
  },
  'crash of a server': crashServer,
  'crash and restore during a canary': (owner, random) =>
    release(owner, { pauseAt: [50] }, async () => {
      const untilPaused = () =>
        owner.until('holdfast rollout status', ({ stdout }) => stdout.includes('rollout promote'));
      // This command may give up during the faults, which the release itself must not.
      const following = owner.run(owner.place.commands.up);
      await untilPaused();
      if (owner.release.topology !== 'single') await crashServer(owner, random);
      await untilPaused();
      await owner.advised(`holdfast restore --to ${await owner.untilArchived()}`);
      await untilPaused();
      await owner.exits(0, 'holdfast rollout promote');
      await following;
      await owner.edit({ pauseAt: [] });
    }),
  async 'topology change'(owner, random) {
    await owner.edit({
      topology: random.pick(FEATURES.topology.filter((one) => one !== owner.release.topology)),
    });
    await owner.up();
    instancesAreReplaced(owner);
  },
  async import(owner) {
    const { rows, entries, files } = structuredClone(owner.model.data);
    const hasFiles = Object.keys(files).length > 0;
    if (hasFiles) await owner.exits(0, 'rm -rf ../receipts && holdfast volume export receipts ../receipts');
    await owner.exits(0, 'rm -f ../dump.sql.zst && holdfast database dump ../dump.sql.zst');
    await owner.use();
    await owner.exits(2, 'holdfast database import ../dump.sql.zst');
    await owner.exits(0, 'holdfast database import ../dump.sql.zst --replace');
    instancesAreReplaced(owner);
    if (hasFiles) await owner.exits(0, 'holdfast volume import receipts ../receipts --replace');
    Object.assign(owner.model.data, { rows, entries }, hasFiles && { files });
    if (owner.application.ledger) await owner.advised('holdfast ledger new-origin');
    if (hasFiles) await owner.untilScanned();
  },
  'restore to a time': (owner) =>
    goBack(
      owner,
      () => owner.use(),
      (time) => `holdfast restore --to ${time}`,
    ),
  'restore before a mistake': (owner) =>
    goBack(
      owner,
      () => owner.exits(0, "holdfast database shell -e 'TRUNCATE TABLE payments'"),
      () => "holdfast restore --before 'TRUNCATE TABLE payments'",
    ),
  async 'restore before a migration'(owner) {
    await goBack(
      owner,
      () => release(owner),
      (time) => `holdfast restore --to ${time}`,
    );
    await owner.advised(owner.place.commands.up);
  },
  async 'restore of a table'(owner) {
    const time = await owner.untilArchived();
    await owner.exits(0, "holdfast database shell -e 'DELETE FROM payments'");
    await owner.exits(0, `holdfast restore --to ${time} --table payments`);
    const sql = 'INSERT INTO payments SELECT * FROM payments_restored; DROP TABLE payments_restored';
    await owner.exits(0, `holdfast database shell -e '${sql}'`);
  },
  async 'restore of one database'(owner) {
    const time = await owner.untilArchived();
    const { audited } = owner.model.data;
    await owner.use();
    await owner.untilArchived();
    await owner.advised(`holdfast restore --database audit --to ${time}`);
    instancesAreReplaced(owner);
    owner.model.data.audited = audited;
  },
  async 'staging copy'(owner) {
    const { application, place, model } = owner;
    await using staging = await place.staging();
    const copy = owner.at(staging);
    if (application.secrets) await copy.exits(0, 'holdfast secret set mail password', model.mail);
    const keep = application.secrets ? ' --keep TOKEN' : '';
    await owner.advised(`holdfast restore --into ${staging.name}${keep} --to ${await owner.untilArchived()}`);
    if (!application.platform) await copy.up();
    await copy.until('holdfast status');
    await copy.check();
    await copy.exits(0, "holdfast database shell -e 'DELETE FROM payments'");
    // A cluster's database has no address outside it.
    if (application.platform) return;
    const { username, password, host, pathname } = new URL(
      (await owner.exits(0, 'holdfast database url --login migrator')).stdout,
    );
    const line = `holdfast database import --replace --from mysql://${username}@${host}${pathname}`;
    await copy.exits(0, `HOLDFAST_SOURCE_PASSWORD=$(cat) ${line}`, password);
    await copy.check();
  },
  /** The key stays in the file, so the later events happen to a primary site. */
  async 'move to another site and back'(owner) {
    await owner.edit({ site: {} });
    await owner.up();
    await owner.untilRestarted();
    await untilComparedAndArchived(owner);
    await owner.exits(0, 'holdfast backup key > ../key.txt');
    await using place = await owner.place.staging();
    const other = owner.at(place);
    await other.exits(0, 'holdfast site follow --key ../key.txt');
    await owner.use();
    owner.model.sessionsMayEnd();
    await other.exits(0, 'holdfast site promote');
    await other.check();
    await owner.exits(0, 'holdfast site promote');
  },

  async 'down and up'(owner) {
    await owner.exits(0, owner.place.commands.down);
    assert.notEqual((await owner.run('holdfast status')).code, 0);
    await owner.up();
    owner.model.sessionsMayEnd();
  },
  async 'crash of everything'(owner) {
    await owner.place.killAll();
    owner.model.sessionsMayEnd();
    await owner.up();
    await owner.untilServed();
  },
  async disaster(owner) {
    const { application, place } = owner;
    await owner.exits(0, 'holdfast backup key > ../key.txt');
    await untilComparedAndArchived(owner);
    const written = Date.now();
    if (owner.application.volume)
      await owner.until(
        'holdfast backup status --json',
        ({ stdout }) => Number(/"lastSnapshot": ?(\d+)/.exec(stdout)?.[1]) > written,
      );
    // Secrets on a cluster are archived about a minute after a change, or when a command asks.
    await owner.exits(0, 'holdfast backup list');
    await place.lose();
    owner.model.sessionsMayEnd();
    if (!application.platform && !owner.release.site) return owner.advised(place.commands.up);
    if (application.platform === 'helm') await owner.exits(0, `${place.commands.up} --no-hooks`);
    await owner.advised(`holdfast restore --from ${backupLocation(application)} --key ../key.txt`);
  },
} satisfies Record<string, Event>;

export type EventName = keyof typeof EVENTS;

export function canHappen(event: EventName, application: Application): boolean {
  const { secrets, job, platform, store } = application;
  if (event === 'scaling') return !hasDisk(application);
  if (event === 'changed secret') return secrets;
  if (event === 'crash and restore during a canary')
    return hasCanaries(application) && !application.isOnCloud;
  if (event === 'job') return job;
  if (event === 'restore of one database') return hasAudit(application);
  // The cluster scenario `site-example` has Helm.
  if (event === 'move to another site and back') return canMove(application);
  // On a cluster, a folder is a volume, which another namespace cannot mount, and which is lost with its own.
  return !['staging copy', 'disaster'].includes(event) || platform === undefined || store === 's3';
}

function canMove({ platform, store, isOnCloud }: Application): boolean {
  return platform !== 'helm' && store !== 'folder' && !isOnCloud;
}
