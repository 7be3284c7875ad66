/** Rules about requests of users: what was acknowledged is kept, and nobody is answered by two. */
import { sleep } from '../../base/sleep.ts';
import type { Rule } from './rule.ts';
import { expectSame, RuleBroken, until, type Answer, type Stage } from './stage.ts';

/** Who has not answered by then waits, as it should. A slow instance is never blamed for it; ms. */
const WAITS_FOR = 1_000;

/** A request that changes a session. Its answer is looked at later, so it never rejects. */
function write({ checked }: Stage, user: string): Promise<Answer> {
  if (checked.users === undefined) throw new Error('no request of a user is known');
  return checked.users.write(user).catch((error: unknown) => {
    const text = error instanceof Error ? error.message : String(error);
    return { status: 0, text: `no answer: ${text}`, retryAfter: null };
  });
}

function expectDone({ status, text }: Answer): void {
  if (status < 200 || status > 299)
    throw new RuleBroken(`2xx expected, ${status} found: ${text.slice(0, 200)}`);
}

async function expectWaiting(request: Promise<Answer>, why: string): Promise<void> {
  const answer = await Promise.race([request, sleep(WAITS_FOR)]);
  if (answer !== undefined) throw new RuleBroken(`${why}, but it was answered at once with ${answer.status}`);
}

export const requestRules: readonly Rule[] = [
  {
    id: 'acknowledged',
    rule: 'answers a write only when the second owner has it',
    section: 'Writing',
    needsUsers: true,
    async check(stage) {
      const { key, slot } = stage.newUser();
      await stage.own([], stage.other.member);
      expectDone(await write(stage, key));
      if (stage.other.copyOf(slot, key) === undefined)
        throw new RuleBroken('the second owner did not have the session when the first write was answered');
      stage.other.holdAnswers();
      try {
        const second = write(stage, key);
        await expectWaiting(second, 'the second owner has not answered');
        stage.other.giveAnswers();
        expectDone(await second);
      } finally {
        stage.other.giveAnswers();
      }
    },
  },
  {
    id: 'frozen-requests',
    rule: 'lets requests of a slot wait that it has handed over, and forwards them then',
    section: 'Requests',
    needsUsers: true,
    async check(stage) {
      const { key, slot } = stage.newUser();
      await stage.own([]);
      expectDone(await write(stage, key));
      await stage.handOver(slot);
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
    rule: 'acknowledges no write between the import by a new second owner and the table that names it',
    section: 'POST /hand-over, from the controller to the owner',
    needsUsers: true,
    async check(stage) {
      const { key, slot } = stage.newUser();
      await stage.own([]);
      await stage.handOver(slot, 'second');
      const late = write(stage, key);
      await expectWaiting(late, 'the new second owner has only what was there before');
      await stage.publish({ owner: stage.self, second: stage.other.member });
      expectDone(await late);
      await until('the second owner has the write', () => stage.other.copyOf(slot, key) !== undefined);
    },
  },
  {
    id: 'nobody',
    rule: 'answers 503 with Retry-After when nobody owns the slot',
    section: 'Requests',
    needsUsers: true,
    async check(stage) {
      await stage.publish({});
      const { status, retryAfter } = await write(stage, stage.newUser().key);
      expectSame('status and Retry-After', [503, '1'], [status, retryAfter]);
    },
  },
];
