/** Finds the `.env` that an application reads by itself, although the Compose file does not name it. Pure. */
import { pointsAt } from './database-use.ts';
import { dotenvOf, type ComposeFacts } from './inspect-compose.ts';
import type { ComposeService } from './project/compose-schema.ts';
import { HOST_WORD } from './references.ts';
import type { Peer } from './translation.ts';

type Container = Pick<Peer, 'source' | 'variables'>;

/**
 * Treats the file as an `env_file`, if nothing else tells the container where the others are. Returns undefined otherwise.
 * @param hosts the names of the other containers
 */
export function withOwnDotenv(
  { source, variables }: Container,
  hosts: readonly string[],
  { envFiles }: ComposeFacts,
): Container | undefined {
  const namesHost = (set: Peer['variables']): boolean =>
    Object.entries(set).some(([name, value]) => HOST_WORD.test(name) && pointsAt(value, { hosts }));
  const path = dotenvOf(source) ?? '';
  const written = envFiles.get(path) ?? {};
  if (!namesHost(written) || namesHost(variables)) return undefined;
  // Most dotenv libraries expand references, and `envFrom` does not.
  const known = new Map(Object.entries({ ...written, ...variables }));
  const expanded = Object.entries(written).map(
    ([name, value]) =>
      [
        name,
        value.replaceAll(/\$\{(\w+)\}/g, (reference, other: string) => known.get(other) ?? reference),
      ] as const,
  );
  const files: ComposeService['env_file'] = [{ path, required: 'false' }, ...(source.env_file ?? [])];
  return {
    source: { ...source, env_file: files },
    variables: { ...Object.fromEntries(expanded), ...variables },
  };
}
