/** Reads the Helm release of a controller, and decides whether and how Helm may upgrade it. Pure. */
import { gunzipSync } from 'node:zlib';
import { orUndefined, valueAt } from '@holdfast/base';
import { compareVersions } from '@holdfast/engine/status';
import type { KubeObject } from '@holdfast/kube';

export interface HelmRelease {
  readonly name: string;
  readonly namespace: string;
  /** Such as `deployed`, `failed` or `pending-upgrade`. */
  readonly status: string;
  /** The name of the top chart, which may have `holdfast` only as a dependency. */
  readonly chart: string;
  readonly appVersion: string;
  /** The user's values. They may hold secrets. */
  readonly values: unknown;
}

/** The images by their key in the chart's values. */
const IMAGES = Object.entries({ image: 'holdfast', databaseImage: 'holdfast-database' });

/** Returns the latest revision. Helm stores each as gzipped JSON in Base64, which the Secret encodes again. */
export function latestRelease(secrets: readonly KubeObject[]): HelmRelease | undefined {
  const revision = ({ metadata }: KubeObject): number => Number(metadata.labels?.['version']);
  const [secret] = secrets.toSorted((a, b) => revision(b) - revision(a));
  if (secret === undefined) return undefined;
  const release = decode(String(valueAt(secret, 'data', 'release')));
  const text = (...path: string[]): string => {
    const value = valueAt(release, ...path);
    return typeof value === 'string' ? value : 'unknown';
  };
  return {
    name: secret.metadata.labels?.['name'] ?? '',
    namespace: secret.metadata.namespace ?? '',
    status: text('info', 'status'),
    chart: text('chart', 'metadata', 'name'),
    appVersion: text('chart', 'metadata', 'appVersion'),
    values: valueAt(release, 'config'),
  };
}

function decode(data: string): unknown {
  return orUndefined(() =>
    JSON.parse(gunzipSync(Buffer.from(Buffer.from(data, 'base64').toString(), 'base64')).toString()),
  );
}

/** Returns why `helm upgrade` with this package's chart and images would be unsafe, and what to do instead. */
export function releaseBlocker(release: HelmRelease, version: string, prefix: string): string | undefined {
  const { name, namespace, status, chart, appVersion, values } = release;
  const history = `see: helm history ${name} --namespace ${namespace}`;
  if (chart !== 'holdfast')
    return `its Helm release ${name} is of the chart ${chart}; raise the dependency holdfast there to ${version}`;
  if (!['deployed', 'failed'].includes(status)) return `its Helm release is ${status}; ${history}`;
  if (compareVersions(appVersion, version) > 0)
    return `an upgrade of its Helm release to ${appVersion} has begun; ${history}`;
  const byHand = `upgrade it by hand: helm upgrade ${name} CHART --namespace ${namespace} --reset-then-reuse-values`;
  if (valueAt(values, 'crd', 'install') === false)
    return `its Helm release leaves the App CRD to another tool; update the CRD, then ${byHand}`;
  for (const [key, image] of IMAGES) {
    const repository = setting(release, key, 'repository') || `localhost/${image}`;
    if (repository !== `${prefix}/${image}`)
      return `its ${key} is ${repository}; deploy with that registry, or ${byHand}`;
    // Another tag suggests a build of the user's own, such as one with a newer MariaDB.
    const tag = setting(release, key, 'tag');
    if (!/^(\d+\.\d+\.\d+(-amd64|-arm64)?)?$/.test(tag))
      return `its ${key} has your own tag ${tag}; ${byHand} --set ${key}.tag=TAG`;
  }
  return undefined;
}

/**
 * Returns the values that an upgrade must replace, which are only those that pin the old images. A release without any
 * follows the chart's version, now and in the user's later upgrades.
 * @param images the new references by name, with a digest if they are in a registry
 */
export function changedValues(release: HelmRelease, images: ReadonlyMap<string, string>): string[] {
  return IMAGES.flatMap(([key, image]) => {
    const [, digest = ''] = (images.get(image) ?? '').split('@');
    return Object.entries({ tag: '', digest })
      .filter(([part]) => setting(release, key, part) !== '')
      .map(([part, value]) => `${key}.${part}=${value}`);
  });
}

function setting({ values }: HelmRelease, key: string, part: string): string {
  const value = valueAt(values, key, part);
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
}
