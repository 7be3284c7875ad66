/** Computes the spec for `release` and `rollback`. Pure. */
import { isDeepStrictEqual } from 'node:util';
import { isMap, keysOf, UserError, valueAt } from '@holdfast/base';
import type { PastRelease } from '../../platform/state/config-map-state-store.ts';

/** This name stands for the migrations' image, in place of a service's name. */
const MIGRATIONS = 'migrations';

/**
 * @param images the new images by service, or for `migrations`
 * @throws UserError for an unknown service
 */
export function withImages(spec: unknown, images: Readonly<Record<string, string>>): unknown {
  const services = keysOf(valueAt(spec, 'services'));
  return Object.entries(images).reduce((before, [name, image]) => {
    if (services.includes(name)) return withValue(before, ['services', name, 'image'], image);
    if (name === MIGRATIONS && valueAt(spec, MIGRATIONS, 'image') !== undefined)
      return withValue(before, [MIGRATIONS, 'image'], image);
    throw new UserError(
      name === MIGRATIONS
        ? 'the migrations come from no image here; change the files, then: holdfast deploy'
        : `there is no service "${name}"; there are ${services.join(', ')}`,
    );
  }, spec);
}

function withValue(data: unknown, [key = '', ...rest]: readonly string[], value: unknown): unknown {
  if (!isMap(data)) return value;
  return { ...data, [key]: rest.length === 0 ? value : withValue(data[key], rest, value) };
}

/**
 * Returns the release that was accepted before `spec`, or the latest one if `spec` was never accepted.
 * @param history oldest first
 */
export function releaseBefore(history: readonly PastRelease[], spec: unknown): PastRelease | undefined {
  const last = history.findLastIndex((past) => isDeepStrictEqual(past.spec, spec));
  return last === -1 ? history.at(-1) : history[last - 1];
}

/**
 * Returns the reason why a rollback is impossible: the active release's contract has removed what the earlier version
 * needs.
 */
export function rollbackBlocker(
  past: unknown,
  { spec, status }: { readonly spec: unknown; readonly status: unknown },
): string | undefined {
  if (isDeepStrictEqual(valueAt(past, MIGRATIONS), valueAt(spec, MIGRATIONS))) return undefined;
  const contract = (key: string): unknown => valueAt(status, MIGRATIONS, 'contract', key);
  if (contract('state') !== 'applied') return undefined;
  const files = contract('files');
  return (
    `${Array.isArray(files) ? files.join(', ') : 'its contract'} is applied, so the previous release can no longer work. ` +
    'Restore it in a new migration, or roll forward with a release that fixes the active version'
  );
}
