/** What the scenarios of this journey share. */
import { Community } from '../../support/community.ts';
import { migrationsWithMembers } from '../../support/example.ts';
import { Shared, sharedHoldfast } from '../../support/journey.ts';

export const PASSWORDS_SECRET = 'own';
const ACCOUNTS = ['holdfast', 'holdfast-migrator', 'holdfast-service-login', 'holdfast-service-community'];

/** The example with its autoscaler, a named storage class, and the user's own passwords, which need quoting. */
export const example = new Shared(async (resources) => {
  const app = resources.use(
    await Community.in(await sharedHoldfast.get(), 'example', await migrationsWithMembers()),
  );
  await app.create('v1', 'Secret', PASSWORDS_SECRET, {
    stringData: Object.fromEntries(ACCOUNTS.map((account) => [account, `${account}-5eCret'"\\ %`])),
  });
  await app.apply(({ database }) =>
    Object.assign(database, { existingSecret: PASSWORDS_SECRET, storageClass: 'standard' }),
  );
  await app.ready();
  return app;
});
