import { UserError } from '@holdfast/base';
import type { Archive } from './archive.ts';
import { endOf } from './history.ts';
import { WrongKey } from './sealing.ts';
import { authorOf, changeClaim, newToken, readClaim, type ClaimStore } from './writer-claim.ts';

/** The archive's last entry is not this installation's. */
export class OtherWriter extends UserError {}

export interface Writer {
  writer(): Promise<string>;
  readonly claim: ClaimStore;
}

/**
 * Makes this installation the archive's writer. The former one finds its next number taken, and stops.
 * @param isForced lets the archive go on with a database that has another history
 */
export async function takeOver(archive: Archive, own: Writer, isForced: boolean): Promise<void> {
  const writer = await own.writer();
  for (;;) {
    const last = await archive.lastNumber();
    const head = await archive.head(() => undefined);
    if (head === undefined) return;
    const isOwn = authorOf(head, writer, await readClaim(own.claim)) === 'this';
    if (isOwn && !isForced) return;
    const { time, position, state, clock, totals, server, settings, volumes, digest: previous } = head;
    const number = Math.max(last, head.number) + 1;
    // A new segment leads around damaged entries at the end.
    const place = last > head.number ? { segment: number, from: endOf(head) } : { segment: head.segment };
    const token = await newToken(own.claim, isOwn ? head : undefined);
    const header = {
      number,
      previous,
      writer,
      token,
      time,
      position,
      state,
      clock,
      totals,
      server,
      settings,
      volumes,
      ...place,
    };
    if (await archive.append({ ...header, ...(isForced ? { forced: true } : {}), opens: true })) return;
  }
}

/** Lets the backup process continue an archive once its store accepts writes, unless another one has written to it by then. */
export async function takeOverLater(archive: Archive, { claim }: Writer): Promise<void> {
  const adopted = (await archive.head(() => undefined))?.digest;
  await changeClaim(claim, () => ({ adopted }));
}

/** Explains an archive that the installation's own key does not open. It could not maintain what is there. */
export function unlessForeign({ store: { location } }: Archive): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof WrongKey)) throw error;
    throw new OtherWriter(
      `another installation has encrypted ${location}, so this one is not backed up. Give it its own path in backup.to. ` +
        'To continue the other one: holdfast restore --from LOCATION --key FILE',
    );
  };
}
