/** Gathers what the checks before a promotion need to know of the primary site. */
import { OperationError } from '@holdfast/base';
import type { ApplicationState, UserSecrets } from '../archive/application-state.ts';
import type { Archive } from '../archive/archive.ts';
import { WrongKey } from '../archive/sealing.ts';
import { describeOmitted } from '../messages.ts';
import type { Work } from '../restore/work.ts';
import type { ArchiveTail } from './archive-tail.ts';
import { unknownVolumes } from './file-mirror.ts';
import { secretsDigest } from './handover.ts';
import { journalAt, parsePosition, positionAt } from './position.ts';
import { type Inspection, turnOf } from './requests.ts';
import { positionOn, siteServer } from './site-database.ts';

/** @param archive is opened with the command's keys too */
export async function inspectPrimary(tail: ArchiveTail, archive: Archive, work: Work): Promise<Inspection> {
  const head = await tail.refresh();
  if (head.state === undefined) throw new OperationError('the archive has no secrets yet');
  const state = await archive.readState(head.state).catch((error: unknown) => {
    if (!(error instanceof WrongKey)) throw error;
    return undefined;
  });
  const stored = await positionOn(await siteServer(work), work);
  const position = parsePosition(stored.position);
  const journal = journalAt(position);
  const awaited = position?.segment === head.segment ? 'migrations' : 'restore';
  return {
    turn: turnOf(head),
    takesRequests: head.site !== undefined,
    state,
    outdated: otherValues(state, (await work.installation.readState()).secrets),
    omitted: describeOmitted((await tail.archive.bases()).at(-1)?.omitted ?? [], false),
    unknownVolumes: unknownVolumes(head, work),
    checked: { secrets: secretsDigest(state), journal },
    awaits: journal === journalAt(positionAt(head)) ? undefined : awaited,
    isHeld: stored.isHeld === true,
  };
}

function otherValues(state: ApplicationState | undefined, own: UserSecrets = {}): UserSecrets {
  return Object.fromEntries(
    Object.entries(state?.secrets ?? {}).map(([name, values]) => [
      name,
      Object.fromEntries(
        Object.entries(values).filter(([key, value]) => (own[name]?.[key] ?? value) !== value),
      ),
    ]),
  );
}
