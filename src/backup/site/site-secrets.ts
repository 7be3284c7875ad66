/** Reads the primary site's secrets for the command that promotes a replica. Only that command may set them. */
import type { Work } from '../restore/work.ts';
import { OperationError, UserError } from '../../base/errors.ts';
import type { Entry, Archive } from '../archive/archive.ts';
import { WrongKey } from '../archive/sealing.ts';
import type { SiteResult } from './requests.ts';

export async function secretsAt(
  archive: Archive,
  head: Entry,
  { installation }: Work,
): Promise<Pick<SiteResult, 'state' | 'outdated' | 'writer'>> {
  if (head.state === undefined) throw new OperationError('the archive has no secrets yet');
  const state = await archive.readState(head.state).catch((error: unknown) => {
    throw error instanceof WrongKey
      ? new UserError(
          "no key of this site opens the primary site's secrets. Run: holdfast site follow --key FILE",
        )
      : error;
  });
  const { secrets: own = {} } = await installation.readState();
  const outdated = Object.entries(state.secrets ?? {}).map(
    ([name, values]) =>
      [
        name,
        Object.fromEntries(
          Object.entries(values).filter(([key, value]) => (own[name]?.[key] ?? value) !== value),
        ),
      ] as const,
  );
  return { state, writer: head.writer, outdated: Object.fromEntries(outdated) };
}
