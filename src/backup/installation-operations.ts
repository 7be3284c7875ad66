/** The operations that are about an installation's key and secrets, and not about its data. */
import { UserError } from '../base/errors.ts';
import type { ApplicationState } from './archive/application-state.ts';
import { identityOf } from './archive/keys.ts';
import { WrongKey } from './archive/sealing.ts';
import { currentHistory, type FromArchive } from './current-history.ts';
import type { Work } from './restore/work.ts';

export const INSTALLATION_OPERATIONS = {
  async key(_: object, { installation }: Work): Promise<string> {
    const seed = await installation.seed();
    if (seed === undefined)
      throw new UserError('this installation has no backup key yet; start it: holdfast up');
    return identityOf(seed);
  },

  /** Returns the latest secrets and spec, or null if no key opens them. */
  async state(request: FromArchive, work: Work): Promise<ApplicationState | null> {
    const { archive, head } = await currentHistory(request, work);
    if (head.state === undefined) return null;
    return archive.readState(head.state).catch((error: unknown) => {
      if (error instanceof WrongKey) return null;
      throw error;
    });
  },
};
