/**
 * Decides the next step of a promotion. Pure.
 *
 * Two sites must never both extend the history, yet they cannot rely on reaching each other, and their clocks need not agree. All
 * that they share is the archive, whose entries can be created only if their number is free. So the role moves by two entries (see
 * handover.ts): a release ends the primary site's turn, and a promotion directly after it begins the next.
 *
 * ```text
 *                       ┌─ ask ⟲ ── the primary site appends the release ─┐
 * stored ── catch-up ───┤                                                 ├── take-over ⟲ ── end
 *              │        └─ force ── this site appends it ─────────────────┘
 *              └── end, with a reason
 * ```
 *
 * Between the two entries no site takes writes, so nothing there may depend on a command or on the memory of a process. The command
 * stores a request, and each step follows from that and the archive's last entry. Three rules keep the pause from lasting:
 *
 * - The command has checked that this site can serve, but the primary site goes on changing. The request names what was checked, and
 *   both sites give up if that has changed before the release.
 * - After the release a request never gives up. It tries again until this site or another one is promoted.
 * - A request may give up just when the primary site grants it. The release names the request, which then resumes.
 */
import assert from 'node:assert/strict';
import type { Entry } from '../archive/archive.ts';
import { changeSince, type Checked, type StoredPromotion, turnOf } from './requests.ts';

export interface PromotionFacts {
  readonly now: number;
  /** When this process was started. */
  readonly startedAt: number;
  /** The application may write here. */
  readonly isPrimary: boolean;
  /** It is unset unless this site follows another one's entries. */
  readonly replica: ReplicaProgress | undefined;
  /** The last step has failed, and so has each since `since`. Trying again cannot fix a final failure. */
  readonly failure:
    | { readonly since: number; readonly problem: string; readonly isFinal: boolean }
    | undefined;
}

export interface ReplicaProgress {
  readonly head: Pick<Entry, 'writer' | 'segment' | 'site'>;
  /** When the archive last grew. */
  readonly heardAt: number;
  /** The primary site as it is now. It is unset until this site has caught up with it. */
  readonly current: Checked | undefined;
}

export type PromotionStep =
  | { readonly kind: 'wait' | 'resume' | 'catch-up' | 'ask' | 'force' | 'take-over' }
  /** Only a promotion that has failed has a reason. An outdated one may succeed once it has been checked again. */
  | { readonly kind: 'end'; readonly reason?: string; readonly isOutdated?: true };

/** All values are in ms. */
export const PATIENCE = {
  /** A primary site that has written nothing for this long is taken to be down. */
  silence: 60_000,
  /** How long steps may keep failing before the release. A forced promotion waits longer, because no other site may be serving. */
  planned: 60_000,
  forced: 600_000,
  /** A site that returns this long after the request must not surprise a primary site that is still there. */
  downtime: 3_600_000,
} as const;

export const FORCE = 'If it is lost: holdfast site promote --force';
const OVERTAKEN = 'another site has been promoted meanwhile, or the primary site has started from other data';

export function nextStep(request: StoredPromotion, facts: PromotionFacts): PromotionStep {
  const step = request.ended === undefined ? whileOpen(request, facts) : afterEnd(request, facts);
  const released = facts.replica?.head.site?.released;
  if (step.kind === 'end') assert.notEqual(released, 'planned', 'a site that has stopped gets a successor');
  if (step.kind === 'take-over') assert.ok(released, 'a promotion follows a release');
  if (step.kind === 'force') assert.ok(request.isForced, 'only a forced promotion may lose writes');
  if (step.kind === 'ask')
    assert.ok(facts.replica?.current, 'the primary site serves until this one has caught up');
  return step;
}

function afterEnd({ id }: StoredPromotion, { replica }: PromotionFacts): PromotionStep {
  const { released, request: granted } = replica?.head.site ?? {};
  return { kind: released === 'planned' && granted === id ? 'resume' : 'wait' };
}

function whileOpen(request: StoredPromotion, facts: PromotionFacts): PromotionStep {
  if (facts.isPrimary)
    return request.result === undefined
      ? failed('this site took the archive over by itself')
      : { kind: 'end' };
  if (facts.replica === undefined) return { kind: 'wait' };
  const released = facts.replica.head.site?.released;
  if (released === undefined) return beforeRelease(request, facts.replica, facts);
  return released === 'planned' || request.isForced
    ? { kind: 'take-over' }
    : failed(`the primary site has not archived its last writes. ${FORCE}`);
}

function beforeRelease(
  request: StoredPromotion,
  { head, heardAt, current }: ReplicaProgress,
  facts: PromotionFacts,
): PromotionStep {
  if (turnOf(head) !== request.turn) return failed(OVERTAKEN);
  const reason = reasonToGiveUp(request, heardAt, facts);
  if (reason !== undefined) return failed(reason);
  if (current === undefined) return { kind: 'catch-up' };
  if (request.isForced) return { kind: 'force' };
  const change = changeSince(request.checked, current);
  if (change !== undefined) return { kind: 'end', reason: change, isOutdated: true };
  const { refused } = head.site ?? {};
  return refused?.id === request.id
    ? failed(`the primary site has kept its role: ${refused.reason}`)
    : { kind: 'ask' };
}

function reasonToGiveUp(
  { at, isForced }: StoredPromotion,
  heardAt: number,
  { now, startedAt, failure }: PromotionFacts,
): string | undefined {
  if (startedAt - at > PATIENCE.downtime)
    return 'this site was restarted more than an hour after the request. Run it again: holdfast site promote';
  if (failure !== undefined)
    return failure.isFinal || now - failure.since > PATIENCE[isForced ? 'forced' : 'planned']
      ? failure.problem
      : undefined;
  return !isForced && now - heardAt > PATIENCE.silence
    ? `the primary site does not respond. ${FORCE}`
    : undefined;
}

function failed(reason: string): PromotionStep {
  return { kind: 'end', reason };
}
