import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { BackupServer } from '@holdfast/mariadb-ha/backup';
import { replaySettings } from '@holdfast/mariadb-ha/testing';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import { FORMAT, MemoryStore, schemaChange, transaction } from '../../test/made-up-log.ts';
import { Archive, type Entry } from '../archive/archive.ts';
import { baseNames, type Base } from '../archive/format.ts';
import { endOf, History } from '../archive/history.ts';
import { schemaChangesIn, type Followed } from '../archiver/log-follower.ts';
import { logStart, nextEntry } from '../archiver/next-entry.ts';
import { isSuspect, uncovered } from '../archiver/owed-base.ts';
import { exactPoint } from './exact-points.ts';
import { writeRelayLogs } from './relay-log.ts';
import type { Work } from './work.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-exact-'));
after(() => rmSync(folder, { recursive: true }));

const ADD_TOKEN = `ALTER TABLE orders COMMENT '${'x'.repeat(2_000)}', ADD token CHAR(36) DEFAULT UUID()`;
const installation = { settings: { database: 'shop', shaping: { ft_min_word_len: '1' } } };
const work = {
  installation,
  progress() {},
  warn() {},
  signal: new AbortController().signal,
} as unknown as Work;

/** An archive that gets one entry for each transaction. */
class Story {
  readonly archive = new Archive(new MemoryStore(), { identities: [], recipients: [] });
  readonly entries: Entry[] = [];
  settings: DatabaseSettings | undefined;
  /** It writes entries as a release did that looked at no statements. */
  isOld = false;
  #base: Base | undefined;
  #sequence = 0;

  static async begin(omitted?: Base['omitted']): Promise<Story> {
    const story = new Story();
    await story.#append({ kind: 'segment', time: 1, position: { gtid: '', print: '' } }, []);
    await story.base(omitted);
    return story;
  }

  get head(): Entry {
    return this.entries.at(-1) as Entry;
  }

  get owes(): [isOwed: boolean, table: string | undefined] {
    return [isSuspect(this.head.totals, this.#base), uncovered(this.head.totals, this.#base)?.table];
  }

  /** Without a statement, it writes a row. */
  async write(sql?: string, isCompressed = false): Promise<Entry> {
    const sequence = (this.#sequence += 1);
    const events =
      sql === undefined ? transaction(sequence, 'row') : schemaChange(sequence, sql, isCompressed);
    const batch = {
      position: { gtid: `0-1-${sequence}`, print: '' },
      stamp: 0,
      isIdle: false,
      writes: 1,
      migrations: 0,
      erasures: 0,
      queries: Number(sql !== undefined),
      file: 'binlog',
      format: FORMAT.toString('base64'),
      size: events.length,
      content: events.toString('base64'),
      ...(this.settings && { settings: this.settings }),
    };
    const place = {
      kind: 'batch',
      time: sequence + 1,
      server: {} as BackupServer,
      beforeRestore: undefined,
    } as const;
    const item = { ...batch, ...place, ...schemaChangesIn(batch, this.#base?.omitted) };
    await this.#append(item, [logStart(item), events]);
    return this.head;
  }

  async #append(item: Followed, log: Buffer[]): Promise<void> {
    const input = {
      head: this.entries.at(-1),
      pending: [item],
      completeUntil: 0,
      writer: '',
      state: undefined,
    };
    const { header } = nextEntry(input) ?? assert.fail();
    this.entries.push(
      (await this.archive.append(this.isOld ? { ...header, totals: undefined } : header, log)) as Entry,
    );
  }

  async base(omitted?: Base['omitted']): Promise<void> {
    const { number: entry, time, position } = this.head;
    this.#base = {
      id: String(entry),
      startedAt: time,
      time,
      segment: 1,
      entry,
      gtid: position.gtid,
      bytes: 0,
      sha256: '',
      omitted,
    };
    await this.archive.createNote(baseNames(this.#base.id).note, this.#base);
  }

  /** Returns the tables that a restore to an entry is not exact for, and the points that it offers. */
  async inexactAt(entry: Entry): Promise<unknown> {
    const { inexact } = await exactPoint(await History.read(this.archive), endOf(entry), work);
    return inexact && [inexact.statements.map(({ table }) => table).join(), inexact.before, inexact.after];
  }

  async replayedUnder(): Promise<unknown> {
    const [route = assert.fail()] = await (await History.read(this.archive)).routes(endOf(this.head));
    const logs = await writeRelayLogs(this.archive, route, folder, work);
    return logs.map(({ settings, last }) => [settings, last]);
  }
}

for (const kind of ['plain', 'compressed', 'archived by an earlier release'])
  test(`only a restore between a dependent statement and the next base backup is not exact: ${kind}`, async () => {
    const story = await Story.begin();
    story.isOld = kind.includes('earlier');
    const before = await story.write('ALTER TABLE orders ADD note TEXT');
    await story.write(ADD_TOKEN, kind === 'compressed');
    story.isOld = false;
    const within = await story.write();
    await story.write();
    assert.deepEqual(story.owes, [true, kind.includes('earlier') ? undefined : 'orders']);
    assert.deepEqual(await story.inexactAt(within), ['orders', '0-1-1', undefined]);
    await story.base();
    const later = await story.write();
    assert.deepEqual(story.owes, [false, undefined]);
    assert.deepEqual(await story.inexactAt(within), ['orders', '0-1-1', '0-1-4']);
    assert.deepEqual([await story.inexactAt(before), await story.inexactAt(later)], [undefined, undefined]);
  });

test('converting a table whose rows the base backup lacks is a dependent statement', async () => {
  const story = await Story.begin([{ table: 'cache', cause: 'memory' }]);
  for (const sql of [
    'TRUNCATE cache',
    'ALTER TABLE cache ENGINE = MEMORY',
    'ALTER TABLE caches ENGINE = InnoDB',
  ])
    await story.write(sql);
  assert.deepEqual(story.owes, [false, undefined]);
  const converted = await story.write('ALTER TABLE `cache` ENGINE = InnoDB');
  assert.deepEqual(await story.inexactAt(converted), ['cache', '0-1-3', undefined]);
});

test('each transaction is replayed under its own settings, and those of the file stand in for unknown ones', async () => {
  const story = await Story.begin();
  await story.write();
  assert.deepEqual(await story.replayedUnder(), [[{ ft_min_word_len: '1' }, '0-1-1']]);
  for (const settings of [{ ft_min_word_len: '2' }, undefined, {}]) {
    story.settings = settings;
    await story.write();
  }
  assert.deepEqual(await story.replayedUnder(), [
    [{ ft_min_word_len: '1' }, '0-1-1'],
    [{ ft_min_word_len: '2' }, '0-1-3'],
    [{}, '0-1-4'],
  ]);
  assert.deepEqual(story.owes, [true, undefined]);
});

test('no setting of an archive reaches a scratch server unless it shapes tables', () => {
  const recorded = {
    init_file: '/x',
    innodb_buffer_pool_size: '64G',
    innodb_strict_mode: 'ON',
    ft_min_word_len: '2',
  };
  assert.deepEqual(replaySettings(recorded), { ...replaySettings({}), ft_min_word_len: '2' });
  assert.equal(replaySettings(recorded)['innodb_strict_mode'], 'OFF');
});
