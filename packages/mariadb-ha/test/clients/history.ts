/**
 * Checks the history that clients saw at the write address against a single server that never loses a write. They use a
 * register that only rises, a bank whose total is constant, and an append-only list.
 */

/** A call's start and end, in ms of the monotonic clock. */
interface Call {
  readonly began: number;
  readonly ended: number;
}

/** An attempt to raise the register to `value`, or to append it to the list. */
export interface Change extends Call {
  readonly value: number;
  /** The change certainly committed. Otherwise its outcome is unknown. */
  readonly isAcknowledged: boolean;
}

/** One statement's snapshot of all three. */
export interface Look extends Call {
  readonly register: number;
  readonly money: number;
  readonly list: readonly number[];
}

export interface History {
  readonly register: readonly Change[];
  readonly list: readonly Change[];
  readonly looks: readonly Look[];
}

/** @returns messages for the first few contradictions of each kind */
export function contradictionsOf({ register, list, looks }: History, money: number): string[] {
  return [
    ...first(looks, (look) => {
      const least = latest(register, look);
      return look.register < least && `the register was ${look.register} after it was set to ${least}`;
    }),
    ...first(looks, (look) => look.money !== money && `there were ${look.money} in the bank, not ${money}`),
    ...first(looks, (look) => {
      const known = new Set(look.list);
      const lacking = list.find(
        ({ isAcknowledged, ended, value }) => isAcknowledged && ended < look.began && !known.has(value),
      );
      return lacking !== undefined && `the list lacked ${lacking.value}, which had been added`;
    }),
    ...first(inOrder(looks), ([shorter, longer]) => {
      const differs = shorter.list.some((value, index) => longer.list[index] !== value);
      return differs && `the list was ${tail(shorter)} and also ${tail(longer)}`;
    }),
  ];
}

function first<T>(of: readonly T[], problem: (one: T) => string | false): string[] {
  return of.flatMap((one) => problem(one) || []).slice(0, 3);
}

function latest(changes: readonly Change[], { began }: Look): number {
  const before = changes.filter(({ isAcknowledged, ended }) => isAcknowledged && ended < began);
  return Math.max(0, ...before.map(({ value }) => value));
}

/** Pairs each read with the next longer one. If these pairs agree, all do. */
function inOrder(looks: readonly Look[]): readonly (readonly [Look, Look])[] {
  const byLength = looks.toSorted((one, other) => one.list.length - other.list.length);
  return byLength.slice(1).map((look, index) => [byLength[index] ?? look, look]);
}

function tail({ list }: Look): string {
  return `${list.length} long with ${list.slice(-3).join(' ')} at its end`;
}
