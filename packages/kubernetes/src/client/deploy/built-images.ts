/** Replaces each `build` in a file's spec with an image, because a cluster knows only images. Pure. */
import { UserError } from '@holdfast/base';
import type { AppSpec } from '@holdfast/spec';
import type { ClusterFile } from './cluster-file.ts';
import { mapServices } from './map-services.ts';
import { withMigrationKeys } from './written-migrations.ts';
import { architectureIn, onArchitecture } from './images/node-platform.ts';

/** The image of a service in a preview, while its digest is unknown. */
const UNBUILT = 'not-built-yet';

export function pullSecretName(app: string): string {
  return `${app}-registry-login`;
}

export function builtServices({ app }: ClusterFile): string[] {
  return app.services.filter(({ build }) => build !== undefined).map(({ name }) => name);
}

/** Sets the image of each service with `build`, and the pull secret unless the file names its own. */
export function withImages(
  file: ClusterFile,
  imageOf: (service: string) => string | undefined,
  hasPullSecret = false,
): ClusterFile {
  const built = builtServices(file);
  const services = mapServices(file.spec.services, (service, name) =>
    built.includes(name) ? { ...service, image: imageOf(name) ?? UNBUILT } : service,
  );
  const secrets = hasPullSecret ? { imagePullSecrets: [{ name: pullSecretName(file.app.name) }] } : {};
  return { ...file, spec: { ...secrets, ...file.spec, services } };
}

/** Makes these migrations come from images, and not from ConfigMaps. An image that `imageOf` lacks is not built yet. */
export function withMigrationsImages<Built extends { readonly additional: string | undefined }>(
  file: ClusterFile,
  built: readonly Built[],
  imageOf: (one: Built) => string | undefined,
): ClusterFile {
  const spec = built.reduce(
    (before, one) => withMigrationKeys(before, one.additional, { image: imageOf(one) ?? UNBUILT }),
    file.spec,
  );
  return { ...file, spec };
}

/** Keeps what an earlier deploy has added to the App. */
export function withDeployedImages(file: ClusterFile, deployed: AppSpec | undefined): ClusterFile {
  const imageOf = (service: string): string | undefined => deployed?.services[service]?.image;
  return withDeployedAdditions(withImages(file, imageOf), deployed);
}

/** Keeps the architecture and the pull secret of an earlier deploy, without which a new pod might not start. The file comes first. */
export function withDeployedAdditions(given: ClusterFile, deployed: AppSpec | undefined): ClusterFile {
  const file = onArchitecture(given, architectureIn(deployed));
  const name = pullSecretName(file.app.name);
  if (deployed?.imagePullSecrets?.[0]?.name !== name) return file;
  return { ...file, spec: { imagePullSecrets: [{ name }], ...file.spec } };
}

/** @throws UserError for a service that has no image yet */
export function withoutBuilds(services: AppSpec['services']): AppSpec['services'] {
  return mapServices(services, ({ build, ...service }, name) => {
    if (build === undefined || service.image !== undefined) return service;
    throw new UserError(
      `services.${name} has \`build\` and no \`image\`, so its image is known only once it is built. ` +
        'Use holdfast deploy --registry REGISTRY, or set `image` to one that you have pushed',
    );
  });
}
