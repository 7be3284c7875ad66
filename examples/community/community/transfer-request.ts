/** Validates a transfer request before the database is involved. Pure. */
import { normaliseEmail } from '../shared/email.ts';

export interface TransferRequest {
  /** The recipient's normalised email address. */
  readonly to: string;
  readonly cents: number;
  readonly memo: string;
  /** The idempotency key. A request that is repeated with the same key is executed once. */
  readonly key: string | null;
}

/** Returns the request, or what is wrong with it. */
export function readTransfer(
  body: Record<string, unknown>,
  sender: string,
  key: string | undefined,
): TransferRequest | { readonly problem: string } {
  const to = normaliseEmail(body['to']);
  const cents = body['cents'];
  const memo = body['memo'] ?? '';
  if (to === undefined) return { problem: 'to must be an e-mail address' };
  if (to === sender) return { problem: 'nobody pays themselves' };
  if (!isAmount(cents)) return { problem: `cents must be a whole number from 1 to ${MOST_CENTS}` };
  if (typeof memo !== 'string' || memo.length > LONGEST_MEMO) {
    return { problem: `memo must be a text of at most ${LONGEST_MEMO} characters` };
  }
  if (key !== undefined && !/^[\w-]{1,64}$/.test(key)) {
    return { problem: 'idempotency-key must have 1 to 64 letters, digits, - or _' };
  }
  return { to, cents, memo, key: key ?? null };
}

const LONGEST_MEMO = 512;
/** The limit of one transfer, far below where integers stop being exact. */
const MOST_CENTS = 100_000_000;

function isAmount(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) > 0 && (value as number) <= MOST_CENTS;
}
