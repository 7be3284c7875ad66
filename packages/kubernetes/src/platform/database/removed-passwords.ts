/**
 * Deletes the password of an account that is no longer declared, so that declaring it again gives it a new one. Applying the Secret
 * does not do that: a surplus key is no drift, and a rotated one belongs to another field manager. Pure.
 */
import { versionOf } from '@holdfast/kube';
import { declaredUser, isDeclaredUser } from '@holdfast/mariadb/accounts';
import type { App } from '@holdfast/spec';
import type { Secret } from '../observe/kinds.ts';
import type { ClusterUpkeepStep } from '../upkeep.ts';

/**
 * @param secret the one that Holdfast generates
 * @param apps the desired and the active application; nothing is deleted while one is unknown
 */
export function removedPasswordSteps(
  secret: Secret | undefined,
  apps: readonly (App | undefined)[],
): ClusterUpkeepStep[] {
  if (secret === undefined || apps.includes(undefined)) return [];
  const declared = apps.flatMap((app) =>
    (app?.database?.topology === 'external' ? [] : (app?.database?.accounts ?? [])).map(declaredUser),
  );
  const removed = Object.keys(secret.data ?? {}).filter((key) => {
    const user = key.slice(key.indexOf('.') + 1);
    return isDeclaredUser(user) && !declared.includes(user);
  });
  if (removed.length === 0) return [];
  const patch = { metadata: versionOf(secret), data: Object.fromEntries(removed.map((key) => [key, null])) };
  return [{ kind: 'patch', part: 'record', object: 'Secret', ref: secret.metadata, patch }];
}
