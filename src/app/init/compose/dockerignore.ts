/** Decides what the `.dockerignore` of each build context should list. Pure. */
import { posix } from 'node:path';
import { APP_FILE_NAME } from '../../locate.ts';
import { dockerfileOf } from './image-config.ts';
import type { ComposeFacts } from './inspect-compose.ts';

/** Returns the lines by the path of the file. Contexts outside the project are left alone. */
export function dockerignores({ compose, dockerfiles, envFiles }: ComposeFacts): Map<string, string[]> {
  const builds = Object.values(compose.services ?? {}).flatMap(({ build }) =>
    build !== undefined && dockerfiles.has(dockerfileOf(build)) ? [build] : [],
  );
  const secrets = Object.values(compose.secrets ?? {}).flatMap((secret) => secret?.file ?? []);
  const envPaths = Object.values(compose.services ?? {})
    .flatMap(({ env_file = [] }) => env_file.map(({ path }) => path))
    .filter((path) => envFiles.has(path));
  const isInside = (path: string): boolean => !/^(\/|\.\.)/.test(path);
  // A build that names a file would fail without it.
  const named = new Set([...dockerfiles.values()].flatMap((text) => text.split(/[\s"',/]+/)));
  return new Map(
    builds
      .map(({ context = '.' }) => posix.normalize(context))
      .filter(isInside)
      .map((context) => {
        const files = [APP_FILE_NAME, '.env', ...envPaths, ...secrets]
          .map((path) => posix.relative(context, path))
          .filter((path) => isInside(path) && !named.has(posix.basename(path)));
        return [posix.join(context, '.dockerignore'), ['**/.holdfast', ...new Set(files)]];
      }),
  );
}
