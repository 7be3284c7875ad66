/** Computes the spec for `release` and `rollback`. Pure. */
import { isDeepStrictEqual } from 'node:util';
import { orUndefined, UserError, valueAt } from '@holdfast/base';
import type { AppSpec, Service } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import { mapServices } from './map-services.ts';
import { migrationsIn, withMigrationKeys } from './written-migrations.ts';
import type { PastRelease } from '../../platform/state/config-map-state-store.ts';

/** This name stands for the migrations' image, in place of a service's name. `migrations.NAME` is that of an additional database. */
const MIGRATIONS = 'migrations';

/**
 * @param images the new images by service, or for `migrations`
 * @throws UserError for an unknown service
 */
export function withImages(spec: AppSpec, images: Readonly<Record<string, string>>): AppSpec {
  const services = Object.keys(spec.services);
  return Object.entries(images).reduce((before, [name, image]): AppSpec => {
    if (services.includes(name))
      return {
        ...before,
        services: mapServices(before.services, (service, own) =>
          own === name ? { ...service, image } : service,
        ),
      };
    const [first, additional] = name.split('.');
    if (first === MIGRATIONS && migrationsIn(spec, additional)?.image !== undefined)
      return withMigrationKeys(before, additional, { image });
    throw new UserError(
      first === MIGRATIONS
        ? 'the migrations come from no image here; change the files, then: holdfast deploy'
        : `there is no service "${name}"; there are ${services.join(', ')}`,
    );
  }, spec);
}

/**
 * Returns the release that was accepted before `spec`, or the latest one if `spec` was never accepted.
 * @param history oldest first
 */
export function releaseBefore(history: readonly PastRelease[], spec: unknown): PastRelease | undefined {
  const last = history.findLastIndex((past) => isDeepStrictEqual(past.spec, spec));
  return last === -1 ? history.at(-1) : history[last - 1];
}

/** Returns the services of `spec` that run other code after a rollback to `past`. An invalid spec has never run. */
export function replacedServices(spec: AppSpec, past: AppSpec): Service[] {
  const codeOf = ({ services }: AppSpec, name: string): unknown[] =>
    ['image', 'run'].map((key) => valueAt(services, name, key));
  const services = orUndefined(() => appFromData(spec).services, UserError) ?? [];
  return services.filter(({ name }) => !isDeepStrictEqual(codeOf(spec, name), codeOf(past, name)));
}

/**
 * Returns the reason why a rollback is impossible: the active release's contract has removed what the earlier version
 * needs.
 */
export function rollbackBlocker(
  past: Pick<AppSpec, 'migrations' | 'database'>,
  { spec, status }: { readonly spec: Pick<AppSpec, 'migrations' | 'database'>; readonly status: unknown },
): string | undefined {
  const contract = (key: string): unknown => valueAt(status, MIGRATIONS, 'contract', key);
  if (contract('state') !== 'applied') return undefined;
  const files = contract('files');
  // The file of an additional database is named after it.
  const databaseOf = (file: unknown): string | undefined =>
    Object.keys(spec.database?.additional ?? {}).find((name) => String(file).startsWith(`${name}/`));
  const contracted = Array.isArray(files) && files.length > 0 ? files.map(databaseOf) : [undefined];
  const isNeeded = (name: string | undefined): boolean =>
    (name === undefined || past.database?.additional?.[name] !== undefined) &&
    !isDeepStrictEqual(migrationsIn(past, name), migrationsIn(spec, name));
  if (!contracted.some(isNeeded)) return undefined;
  return (
    `${Array.isArray(files) ? files.join(', ') : 'its contract'} is applied, so the previous release can no longer work. ` +
    'Restore it in a new migration, or roll forward with a release that fixes the active version'
  );
}
