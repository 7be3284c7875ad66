/**
 * Records what clients have seen of a log, and checks each guarantee of docs/guides/ledger.md against the final log. Pure,
 * except for the clock.
 */
import { parseCheckpoint } from '../src/checkpoint.ts';
import type { Entry, Receipt } from '../src/entry.ts';
import { LogCheck } from '../src/log-check.ts';

interface Acknowledged {
  readonly key: string;
  readonly payload: string;
  /** When the entry was first sent and when it was acknowledged, on one shared clock. */
  readonly from: number;
  readonly to: number;
  /** Unset for an entry from a transaction, which is numbered later. */
  readonly receipt?: Receipt;
}

export class History {
  readonly #acknowledged: Acknowledged[] = [];
  /** The entries that each reader has read, in order. */
  readonly #readers: Entry[][] = [];

  get length(): number {
    return this.#acknowledged.length;
  }

  /** Runs `submit`, and records the result if it succeeds. */
  async note<Result extends Receipt | void>(
    entry: { readonly key: string; readonly payload: string },
    submit: () => Promise<Result>,
  ): Promise<Result> {
    const from = performance.now();
    const receipt = await submit();
    const { key, payload } = entry;
    this.#acknowledged.push({ key, payload, from, to: performance.now(), ...(receipt && { receipt }) });
    return receipt;
  }

  reader(): Entry[] {
    const read: Entry[] = [];
    this.#readers.push(read);
    return read;
  }

  /** Returns one sentence for each kind of violation. */
  violations(log: readonly Entry[], checkpoint: string): string[] {
    const check = new LogCheck([parseCheckpoint(checkpoint)]);
    check.add(log);
    check.finish();
    const byKey = new Map(log.map((entry) => [entry.key, entry]));
    const count = (what: string, wrong: (one: Acknowledged) => boolean): string[] => {
      const found = this.#acknowledged.filter(wrong);
      return found.length === 0 ? [] : [`${what}: ${found.length}, such as ${found[0]?.key}`];
    };
    return [
      ...check.problems,
      ...(byKey.size === log.length ? [] : ['a key is there twice']),
      ...count('lost', ({ key }) => !byKey.has(key)),
      ...count('another payload', ({ key, payload }) => byKey.get(key)?.payload !== payload),
      ...count(
        'another receipt',
        ({ key, receipt }) => receipt !== undefined && !isOf(receipt, byKey.get(key)),
      ),
      ...this.#orderViolations(byKey),
      ...this.#readers.flatMap((read, index) =>
        read.every((entry, at) => JSON.stringify(entry) === JSON.stringify(log[at]))
          ? []
          : [`reader ${index} has read another log`],
      ),
    ];
  }

  /** An entry that was acknowledged before another was submitted must have the lower number. */
  #orderViolations(byKey: ReadonlyMap<string, Entry>): string[] {
    const first = new Map<string, Acknowledged>();
    // A resubmitted entry counts by its first acknowledgement, which was recorded first.
    for (const one of this.#acknowledged) if (!first.has(one.key)) first.set(one.key, one);
    const seqOf = ({ key }: Acknowledged): number => byKey.get(key)?.seq ?? 0;
    let latest = -Infinity;
    for (const one of [...first.values()].toSorted((a, b) => seqOf(a) - seqOf(b))) {
      if (one.to < latest) return [`${one.key} has a higher number than one that was submitted after it`];
      latest = Math.max(latest, one.from);
    }
    return [];
  }
}

function isOf(receipt: Receipt, entry: Entry | undefined): boolean {
  return (['seq', 'time', 'key', 'hash'] as const).every((name) => receipt[name] === entry?.[name]);
}
