/** The rules about user requests: acknowledged writes are kept, and only one instance serves a user. */
import { sleep } from '@holdfast/base';
import type { ProtocolRule } from './rule.ts';
import { expectSame, RuleBroken, until, type CheckResponse, type CheckHarness } from './harness.ts';

/**
 * A request without a response after this many ms counts as waiting. A slow instance therefore never fails the check.
 */
const WAITS_FOR = 1_000;

/** Sends a request that changes a session. It never rejects, because the result is awaited only later. */
function write({ checked }: CheckHarness, user: string): Promise<CheckResponse> {
  if (checked.users === undefined) throw new Error('no request of a user is known');
  return checked.users.write(user).catch((error: unknown) => {
    const text = error instanceof Error ? error.message : String(error);
    return { status: 0, text: `no response: ${text}`, retryAfter: null };
  });
}

function expectDone({ status, text }: CheckResponse): void {
  if (status < 200 || status > 299)
    throw new RuleBroken(`2xx expected, ${status} found: ${text.slice(0, 200)}`);
}

async function expectWaiting(request: Promise<CheckResponse>, why: string): Promise<void> {
  const answer = await Promise.race([request, sleep(WAITS_FOR)]);
  if (answer !== undefined)
    throw new RuleBroken(`${why}, but the request completed immediately with ${answer.status}`);
}

export const requestRules: readonly ProtocolRule[] = [
  {
    id: 'acknowledged',
    rule: 'acknowledges a write only once the backup owner has it',
    section: 'Writes',
    needsUsers: true,
    async check(stage) {
      const { key, slot } = stage.newUser();
      await stage.own([], stage.other.member);
      expectDone(await write(stage, key));
      if (stage.other.copyOf(slot, key) === undefined)
        throw new RuleBroken(
          'the backup owner did not have the session when the first write was acknowledged',
        );
      stage.other.holdAnswers();
      try {
        const second = write(stage, key);
        await expectWaiting(second, 'the backup owner has not responded');
        stage.other.giveAnswers();
        expectDone(await second);
      } finally {
        stage.other.giveAnswers();
      }
    },
  },
  {
    id: 'frozen-requests',
    rule: 'holds requests for a slot that it is handing off, and then forwards them',
    section: 'Requests',
    needsUsers: true,
    async check(stage) {
      const { key, slot } = stage.newUser();
      await stage.own([]);
      expectDone(await write(stage, key));
      await stage.handOff(slot);
      const late = write(stage, key);
      await expectWaiting(late, 'the slot is frozen');
      const before = stage.other.forwarded.length;
      await stage.publish({ owner: stage.other.member });
      expectDone(await late);
      const forwarded = { under: String(stage.epoch), hasToken: true };
      expectSame('what was forwarded', [forwarded], stage.other.forwarded.slice(before));
    },
  },
  {
    id: 'frozen-for-second',
    rule: 'acknowledges no write between the import by a new backup owner and the table that names it',
    section: 'POST /hand-over',
    needsUsers: true,
    async check(stage) {
      const { key, slot } = stage.newUser();
      await stage.own([]);
      await stage.handOff(slot, 'second');
      const late = write(stage, key);
      await expectWaiting(late, 'the new backup owner does not have this write');
      await stage.publish({ owner: stage.self, second: stage.other.member });
      expectDone(await late);
      await until('the backup owner has the write', () => stage.other.copyOf(slot, key) !== undefined);
    },
  },
  {
    id: 'nobody',
    rule: 'returns 503 with Retry-After for an unowned slot',
    section: 'Requests',
    needsUsers: true,
    async check(stage) {
      await stage.publish({});
      const { status, retryAfter } = await write(stage, stage.newUser().key);
      expectSame('status and Retry-After', [503, '1'], [status, retryAfter]);
    },
  },
];
