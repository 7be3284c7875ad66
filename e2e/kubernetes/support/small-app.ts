/** The example with only what tests of placement and status need: the notes service as `login`, and no migrations or ledger. */
import { Community, type Change } from './community.ts';
import type { Holdfast } from './holdfast.ts';

export const NOTES = {
  image: 'localhost/notes:1',
  health: { ready: '/ready' },
  instances: { min: 2 },
  stop: '1s',
};
export const BY_HEADER = { key: { header: 'x-user' } };

/** @param parts laid over the example's file */
export async function smallApp(holdfast: Holdfast, namespace: string, parts: object): Promise<Community> {
  const app = await Community.in(holdfast, namespace, {});
  await app.apply(
    replacing({
      migrations: undefined,
      ledger: undefined,
      database: undefined,
      smoke: undefined,
      routes: { '/': 'login' },
      ...parts,
    }),
  );
  return app;
}

function replacing(parts: object): Change {
  return (spec) => Object.assign(spec, structuredClone(parts));
}

export async function warnsOfLostSessions(app: Community): Promise<void> {
  await app.until('a Warning reports the lost sessions', 120_000, async () =>
    (await app.events()).some(({ type, reason }) => type === 'Warning' && reason === 'SessionsLost'),
  );
}
