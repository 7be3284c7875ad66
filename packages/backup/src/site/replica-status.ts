/** Decides whether a replica site is healthy. Pure. */
import { defined } from '@holdfast/base';
import { timeText } from '@holdfast/base/text';
import type { SiteStatus, BackupStatus } from '../report.ts';
import type { Entry } from '../archive/archive.ts';
import type { Position } from './position.ts';
import type { BackupSettings } from '../settings.ts';

export interface ReplicaFacts {
  /** The archive time, and by how many ms this machine's clock is ahead of it. */
  readonly now: number;
  readonly skew: number;
  readonly settings: Pick<BackupSettings, 'site' | 'interval'>;
  readonly head: Pick<Entry, 'time' | 'totals' | 'site'>;
  readonly position: Position | undefined;
  readonly filesUntil: number | undefined;
  readonly filesFollowedAt: number | undefined;
  readonly lacksFiles: boolean;
  readonly obstacle: string | undefined;
  readonly divergence: string | undefined;
  readonly failures: readonly { readonly since: number; readonly problem: string }[];
}

/** A failure or a lag may last this many ms, which covers a failover at either site. */
const PATIENCE = 30_000;
/** Files may lag for longer, because a single one can be large. */
const FILE_PATIENCE = 300_000;
const BEHIND = 'this site lacks the';

/** A long restore leaves a lag that passes by itself. */
export function isCatchingUp({ state, problem = '' }: Pick<BackupStatus, 'state' | 'problem'>): boolean {
  return state === 'preparing' || problem.startsWith(BEHIND);
}

/** Returns whether `site follow` need not ask. A site that has just started has not looked at its data yet. */
export function hasOnlyCopy(site: SiteStatus | undefined): boolean {
  return site?.rowsUntil !== undefined || site?.state === 'seeding';
}

export function replicaStatus(facts: ReplicaFacts): Pick<BackupStatus, 'state' | 'problem' | 'site'> {
  const state = stateOf(facts);
  const problem = facts.divergence ?? problemOf(facts);
  const site = { role: 'replica', state, ...figuresOf(facts) };
  if (problem !== undefined) return { state: 'failed', problem, site };
  return { state: state === 'following' && !facts.lacksFiles ? 'ready' : 'preparing', site };
}

function figuresOf({ head, position, filesUntil, skew, settings }: ReplicaFacts): Omit<SiteStatus, 'role'> {
  const shown = (time: number | undefined): number | undefined => time && Math.floor(time + skew);
  const { url, delay } = settings.site ?? {};
  return defined({
    primaryUrl: head.site?.url === url ? undefined : head.site?.url,
    archivedUntil: shown(head.time),
    rowsUntil: shown(position?.time),
    filesUntil: shown(filesUntil),
    pending: position && Math.max(0, (head.totals?.writes ?? 0) - position.writes),
    delay,
  });
}

function stateOf({ divergence, obstacle, position, head }: ReplicaFacts): string {
  if (divergence !== undefined) return 'diverged';
  if (head.site?.released !== undefined) return 'released';
  if (obstacle !== undefined) return 'seeding';
  return position === undefined ? 'starting' : 'following';
}

function problemOf(facts: ReplicaFacts): string | undefined {
  const {
    now,
    skew,
    head,
    failures,
    settings: { interval = 0 },
  } = facts;
  const lasting = failures.find(({ since }) => now - since > PATIENCE);
  if (lasting !== undefined) return lasting.problem;
  if (head.site === undefined)
    return 'the primary site runs without backup.site, so it would keep taking writes after a promotion. Release that key there';
  if (now - head.time <= PATIENCE + interval) return lagOf(facts) ?? fileLagOf(facts);
  // This site may be the one that is cut off.
  if (failures[0] !== undefined) return failures[0].problem;
  if (head.site.released !== undefined)
    return `no site takes writes, because a promotion has not finished. It goes on once its site runs. If that site is lost, promote this one: holdfast site promote${head.site.released === 'forced' ? ' --force' : ''}`;
  return `the primary site has archived nothing since ${timeText(head.time + skew)}. If it is lost: holdfast site promote --force`;
}

function lagOf({
  head,
  position,
  skew,
  obstacle = 'it is catching up',
  settings,
}: ReplicaFacts): string | undefined {
  const { interval = 0, site: { delay = 0 } = {} } = settings;
  if (position === undefined || head.time - position.time <= PATIENCE + interval + delay) return undefined;
  return `${BEHIND} rows since ${timeText(position.time + skew)}: ${obstacle}`;
}

/** The age of the files says nothing, because snapshots may have a schedule. */
function fileLagOf({ now, filesFollowedAt = now, skew }: ReplicaFacts): string | undefined {
  if (now - filesFollowedAt <= FILE_PATIENCE) return undefined;
  return `${BEHIND} files that were archived since ${timeText(filesFollowedAt + skew)}: it is copying them`;
}
