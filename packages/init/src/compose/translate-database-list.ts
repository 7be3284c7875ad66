/** Writes a service's `databases`, and notes where that differs from what it could reach under Compose. Pure. */
import { listed } from '@holdfast/base/text';
import { couldReach } from './database-access.ts';
import { hasNoDatabaseClient, isKeycloak } from './known-images.ts';
import type { KeptService, ServiceContext } from './translation.ts';

/** Returns undefined for a service that has only the main database. */
export function translateDatabaseList(context: ServiceContext, server: KeptService): string[] | undefined {
  const { reached, databases } = context;
  const [main] = databases.managed.keys();
  noteDifferences(context, server);
  if (reached.every((name) => name === main)) return undefined;
  return reached.flatMap((name) => databases.managed.get(name) ?? []);
}

function noteDifferences({ service, reached, databases, note }: ServiceContext, server: KeptService): void {
  const { managed, usedBy } = databases;
  const named = usedBy.get(service) ?? [];
  for (const name of named.filter((one) => !managed.has(one)))
    note('', `names the database ${name}, which is left out, so it will not find it`);
  const gained = reached.slice(1).filter((name) => !named.includes(name));
  if (gained.length > 0)
    note(
      '',
      `also reaches ${listed(gained)}, because the services that change the schema of ${reached[0]} share an account; to avoid that, remove \`changesSchema\` and shorten \`databases\``,
    );
  const lost = [...managed.keys()].filter(
    (name) => !reached.includes(name) && couldReach(service, name, server),
  );
  // Keycloak has only one database.
  if (lost.length > 0 && !isKeycloak(service.image))
    note(
      '',
      `${named.length === 0 ? 'names no database, and ' : ''}reaches only ${listed(reached)}; if it uses ${listed(lost)}, list what it needs in \`databases\``,
    );
}

export function noteNoAccount({ service: { isServer, image }, note }: ServiceContext): void {
  if (!isServer && !hasNoDatabaseClient(image))
    note(
      '',
      'shows no use of the database, so it gets no account; if it needs one, remove `databaseAccount`',
    );
}
