/** Gives every image of a spec its digest, from the file, the deployed App or its pods, in that order. Pure. */
import { isMap, UserError, valueAt } from '@holdfast/base';
import type { AppSpec } from '@holdfast/spec';
import { migrationsIn, withMigrationKeys, writtenMigrations } from '../deploy/written-migrations.ts';
import type { Deployed } from './deployed-images.ts';

/** A map with an image: a service, one of its extra containers, the migrations or the database. */
interface ImageOwner {
  image?: string | undefined;
  build?: unknown;
}

export interface ImageParts {
  readonly repository: string;
  /** Empty if the reference has none, like `digest`. */
  readonly tag: string;
  readonly digest: string;
}

export interface Pinned {
  /** The spec with pinned images, and without `build`. */
  readonly spec: AppSpec;
  readonly holdfast: ImageParts;
  /** All images, by their key in the chart's values. */
  readonly images: Readonly<Record<string, string>>;
  readonly notes: readonly string[];
}

type Pin = { readonly image: string } | { readonly problem: string };

const HOLDFAST_KEY = 'global.holdfast.image';
const REFERENCE = /^([a-z0-9][\w./:-]*?)(?::(\w[\w.-]*))?(?:@(sha256:[0-9a-f]{64}))?$/i;

/**
 * @param holdfastImage the image of the chart's hooks, if the user has named it
 * @throws UserError that lists every image whose digest is unknown
 */
export function pinImages(written: AppSpec, holdfastImage: string | undefined, deployed?: Deployed): Pinned {
  const spec = structuredClone(written);
  const pins = new Map<string, Pin>();
  const notes: string[] = [];
  const liveOwners = deployed && imageOwners(deployed.spec);
  for (const [path, owner] of imageOwners(spec)) {
    const key = `${path}.image`;
    const live = liveOwners?.get(path)?.image;
    const isBuilt = owner.build !== undefined;
    const pin = isBuilt ? pinBuilt(live, deployed) : pinNamed(String(owner.image), live, deployed);
    if (isBuilt) notes.push(`${key} is the deployed build, without later changes to its source`);
    delete owner.build;
    if ('image' in pin) owner.image = pin.image;
    pins.set(key, pin);
  }
  pins.set(HOLDFAST_KEY, pinHoldfast(holdfastImage, deployed));
  const images = requireAll(pins, deployed);
  return { spec, holdfast: imageParts(images[HOLDFAST_KEY] ?? ''), images, notes };
}

/** Marks the migrations as an image that `deploy` builds, so that they are pinned like a service with `build`. */
export function withBuiltMigrations(spec: AppSpec, additional?: string): AppSpec {
  const keys = { ...migrationsIn(spec, additional), build: {} };
  return withMigrationKeys(spec, additional, keys);
}

/** Returns the maps that have an `image` or a `build`, by their dotted path. */
function imageOwners(spec: AppSpec): Map<string, ImageOwner> {
  const { services, database } = spec;
  const owners = new Map<string, ImageOwner>();
  const add = (path: string, owner: ImageOwner | undefined): void => {
    if (owner !== undefined && (owner.image ?? owner.build) !== undefined) owners.set(path, owner);
  };
  for (const [name, service] of Object.entries(services)) {
    add(`services.${name}`, service);
    // The schema does not look inside a pod patch.
    for (const key of ['initContainers', 'containers']) {
      const containers = valueAt(service.podPatch, 'spec', key);
      const list: readonly unknown[] = Array.isArray(containers) ? containers : [];
      for (const [index, container] of list.entries())
        add(`services.${name}.podPatch.spec.${key}.${index}`, isMap(container) ? container : undefined);
    }
  }
  for (const { path, migrations } of writtenMigrations(spec)) add(path, migrations);
  add('database', database);
  return owners;
}

function pinBuilt(live: unknown, deployed: Deployed | undefined): Pin {
  return typeof live === 'string'
    ? pinNamed(live, undefined, deployed)
    : { problem: 'it is built, so run holdfast build --registry REGISTRY, and give export that flag too' };
}

function pinHoldfast(named: string | undefined, deployed: Deployed | undefined): Pin {
  const image = named ?? deployed?.holdfast;
  const pin = image === undefined ? { problem: 'it is unknown' } : pinNamed(image, undefined, deployed);
  return 'image' in pin ? pin : { problem: `${pin.problem}; name it with --holdfast-image IMAGE@DIGEST` };
}

/** @param live the image at the same key of the deployed App */
function pinNamed(image: string, live: unknown, deployed: Deployed | undefined): Pin {
  if (!REFERENCE.test(image))
    return { problem: `${JSON.stringify(image)} is not of the form REPOSITORY[:TAG][@sha256:DIGEST]` };
  if (imageParts(image).digest !== '') return { image };
  if (typeof live === 'string' && live.startsWith(`${image}@`)) return pinNamed(live, undefined, deployed);
  const [digest, ...others] = pulledDigests(image, deployed);
  if (digest !== undefined && others.length === 0) return { image: `${image}@${digest}` };
  const why = others.length > 0 ? 'runs with several digests' : 'has no digest';
  return { problem: `${image} ${why} (look it up: docker buildx imagetools inspect ${image})` };
}

/** An image that was loaded into a node has a bare ID, or a digest in a made-up repository, and neither can be pulled. */
function pulledDigests(image: string, deployed: Deployed | undefined): string[] {
  const digests = (deployed?.pulled ?? [])
    .filter((pulled) => pulled.image === image)
    .map(({ imageID }) => imageParts(imageID.replace(/^docker-pullable:\/\//, '')))
    .filter(({ repository }) => shortName(repository) === shortName(imageParts(image).repository))
    .map(({ digest }) => digest);
  return [...new Set(digests)].filter((digest) => digest !== '');
}

/** Runtimes report the default registry, which users omit. */
function shortName(repository: string): string {
  return repository.replace(/^(docker\.io\/)?(library\/)?/, '');
}

function imageParts(image: string): ImageParts {
  const [, repository = '', tag = '', digest = ''] = REFERENCE.exec(image) ?? [];
  return { repository, tag, digest };
}

function requireAll(pins: ReadonlyMap<string, Pin>, deployed: Deployed | undefined): Record<string, string> {
  const problems = [...pins].flatMap(([key, pin]) => ('problem' in pin ? [`  ${key}: ${pin.problem}`] : []));
  if (problems.length === 0)
    return Object.fromEntries([...pins].flatMap(([key, pin]) => ('image' in pin ? [[key, pin.image]] : [])));
  throw new UserError(
    [
      'Nothing was exported, because these images cannot be pinned:',
      ...problems,
      deployed === undefined
        ? 'Write each as IMAGE@DIGEST, or take the digests from a cluster: holdfast deploy --context NAME, then holdfast export FOLDER --context NAME'
        : 'Write each as IMAGE@DIGEST, or run holdfast deploy first. A pod has a digest only if it pulled its image from a registry.',
    ].join('\n'),
  );
}
