/** Keeps the original's secrets out of a staging copy's namespace, where more people may read them. */
import { randomBytes } from 'node:crypto';
import { shellWord } from '@holdfast/base/text';
import type { Target } from '@holdfast/client';
import { isKept, requireKeepable, shellCredentials, type Lack } from '@holdfast/client/backup';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { neededSecrets, type App } from '@holdfast/spec';
import { generatedValues } from '../../platform/objects/service-environment.ts';
import type { Secret } from '../../platform/observe/kinds.ts';
import { findApp } from '../app-access.ts';
import type { ClusterApp } from '../connection.ts';
import { loadClusterFile } from '../deploy/cluster-file.ts';
import { packServiceFiles } from '../deploy/service-files.ts';
import { clusterSecrets } from '../secrets.ts';

/** The other values are replaced and not left alone, because an earlier copy may have been given the original's. */
export function valuesOfCopy(
  app: App,
  saved: Readonly<Record<string, string>>,
  keep: readonly string[] | undefined,
): Record<string, string> {
  return Object.fromEntries(
    generatedValues(app).map(({ key, bytes }) => [
      key,
      (isKept(key, keep) ? saved[key] : undefined) ?? randomBytes(bytes).toString('base64url'),
    ]),
  );
}

/**
 * The copy is deployed from the original's folder, so it would be sent the same env files. An upload is named by its content.
 * @returns the lack of other files, unless each of those is to be kept
 * @throws UserError for anything else in `keep` that is no generated value
 */
export async function lackOfOwnFiles(
  { client, ref }: ClusterApp,
  target: Target,
  keep: readonly string[] = [],
): Promise<Lack | undefined> {
  const { app, spec, folder } = await loadClusterFile(target);
  const { services: packed } = await packServiceFiles(ref, spec.services, folder);
  const uploads = Object.entries(spec.services)
    .flatMap(([name, { envFrom = [], files = {} }]) => [
      ...envFrom.map(({ file }, index) => ({ file, secret: packed[name]?.envFrom?.[index]?.secret })),
      ...Object.entries(files)
        .filter(([path]) => path.startsWith('/run/secrets/'))
        .map(([path, { file }]) => ({ file, secret: packed[name]?.files?.[path]?.secret })),
    ])
    .flatMap(({ file, secret }) => (file === undefined ? [] : [{ file, secret }]));
  requireKeepable(
    app,
    keep,
    uploads.map(({ file }) => file),
  );
  const deployed = JSON.stringify((await findApp(client, ref))?.spec ?? {});
  const shared = uploads.filter(
    ({ file, secret }) => !keep.includes(file) && deployed.includes(JSON.stringify(secret)),
  );
  const files = [...new Set(shared.map(({ file }) => file))];
  if (files.length === 0) return undefined;
  const flags = files.map((file) => `--keep ${shellWord(file)}`).join(' ');
  return {
    text: `It would get the original's secrets in ${files.join(', ')}. Give it other files with --values FILE, or add ${flags}`,
  };
}

/** Takes back what `keepCredentials` has stored, with which the original's archive could be read and deleted. */
export async function removeCredentials(
  { client, ref }: ClusterApp,
  app: App,
  { env }: Target,
): Promise<void> {
  const { to = '', secret: name } = app.backup ?? {};
  if (name === undefined) return;
  const { namespace } = ref;
  const present = (await client.get<Secret>(RESOURCE_TYPES.Secret, { namespace, name }))?.data ?? {};
  const ofServices = neededSecrets(app).filter(
    ({ secret, usedBy }) => secret === name && usedBy !== 'backup.secret',
  );
  for (const [key, value] of Object.entries(shellCredentials(to, env) ?? {}))
    if (present[key] === value && !ofServices.some((one) => (one.key ?? key) === key))
      await clusterSecrets({ client, namespace }).remove(name, key);
}
