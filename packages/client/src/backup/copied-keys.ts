/** Decides which of the original's generated values a staging copy gets. What it signed with them would be valid in production. Pure. */
import { UserError } from '@holdfast/base';
import { listed } from '@holdfast/base/text';
import type { App } from '@holdfast/spec';
import { generatedNames } from './saved-secrets.ts';

/** Returns whether `--keep` names the value `SERVICE.VARIABLE`, with or without its service. */
export function isKept(name: string, keep: readonly string[] = []): boolean {
  return keep.includes(name) || keep.includes(name.slice(name.indexOf('.') + 1));
}

/** @param files the other things that can be kept @throws UserError for a name that the application does not have */
export function requireKeepable(app: App, keep: readonly string[] = [], files: readonly string[] = []): void {
  const names = generatedNames(app);
  const unknown = keep.find((one) => !files.includes(one) && !names.some((name) => isKept(name, [one])));
  if (unknown === undefined) return;
  const known = [...names, ...files];
  throw new UserError(
    `--keep: ${app.name} has no generated value "${unknown}"; it has ${known.join(', ') || 'none'}`,
  );
}

/**
 * Returns a note about the values that the copy generates itself, if there are any.
 * @throws UserError if a value is to be kept, and the backup does not give it
 */
export function ownKeysNote(
  app: App,
  saved: Readonly<Record<string, string>> = {},
  keep: readonly string[] = [],
): string | undefined {
  const lost = generatedNames(app).filter((name) => isKept(name, keep) && saved[name] === undefined);
  if (lost.length > 0)
    throw new UserError(
      `--keep: the backup has no ${listed(lost)}, or no key opens its secrets. To name a key, add --key FILE`,
    );
  const own = generatedNames(app).filter((name) => !isKept(name, keep));
  return own.length === 0
    ? undefined
    : `The copy gets its own ${listed(own)}, so it cannot read what the original has encrypted with that. To share a value, add --keep NAME.`;
}
