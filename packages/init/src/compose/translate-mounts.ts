/** Translates `volumes`, `secrets` and `configs` into `volumes` and `files`. Pure. */
import { posix } from 'node:path';
import { keysOf } from '@holdfast/base';
import { shellWord } from '@holdfast/base/text';
import { belongsToHost } from './inspect-compose.ts';
import { boundFiles, type MountedFile } from './mounted-files.ts';
import { anonymousSource } from './kept-services.ts';
import type { ComposeMount } from './project/compose-schema.ts';
import { hasPlaceholder, placeholdersIn, revealed } from './project/placeholder.ts';
import { noteUnreachable } from './translate-addresses.ts';
import { withoutUnset } from './translate-environment.ts';
import { copiesOf, DATA_FOLDER, holdsCode, isInImage, secretFiles } from './translate-code.ts';
import { noteOtherKeys, type Keys, type KeptService, type ServiceContext } from './translation.ts';
import { below } from './source-files.ts';
import { userFoldersIn } from './user-folders.ts';

export function translateVolumes(context: ServiceContext): Keys {
  const { service, facts } = context;
  const volumes: Keys = {};
  const folders = (service.source.volumes ?? []).filter((mount) => boundFiles(mount, facts).length === 0);
  const code = folders.filter((mount) => isCode(mount, context));
  const own = folders.filter((mount) => !code.includes(mount));
  for (const mount of [...own, ...imageVolumes(context)]) {
    const path = posix.resolve('/', mount.target);
    const note = (message: string): void => context.note('volumes', `${mount.target} ${message}`);
    const { source = anonymousSource(service.composeName, path) } = mount;
    const name = (): string => context.volumeName(source);
    const reason = whyLeftOut(mount, context);
    if (reason !== undefined) note(`is left out, because ${reason}`);
    else if (Object.hasOwn(volumes, name())) note('is left out, because a service mounts a volume only once');
    else {
      volumes[name()] = { path };
      if (mount.type === 'bind')
        note(`became the volume ${name()}, ${importAdvice(name(), source, context)}`);
      if (mount.read_only === 'true') note('is writable');
      noteOtherKeys(mount, ['type', 'source', 'target', 'read_only'], 'volumes', context.note);
    }
  }
  for (const { source, target } of code.flatMap((mount) => userFolders(mount, context))) {
    const name = context.volumeName(source);
    volumes[name] ??= { path: target };
    context.note(
      'volumes',
      `${target} became the volume ${name}, because ${source} seems to hold users' files. It starts with those that the image has there, and later releases do not change it; remove it if they belong to the code`,
    );
  }
  return volumes;
}

/** Returns the folders inside mounted code that a service writes users' files to, and that no other mount takes care of. */
function userFolders(
  code: ComposeMount,
  { service, services, facts }: ServiceContext,
): { readonly source: string; readonly target: string }[] {
  const binds = services
    .flatMap(({ source: { volumes = [] } }) => volumes)
    .filter(({ type }) => type === 'bind');
  const others = (service.source.volumes ?? []).filter((mount) => mount !== code);
  return userFoldersIn(code.source ?? '', facts).flatMap((inner) => {
    const source = `./${posix.join(code.source ?? '', inner)}`;
    const target = posix.resolve('/', code.target, inner);
    const hides = (mount: ComposeMount): boolean =>
      below(code.target, mount.target) !== undefined && below(mount.target, target) !== undefined;
    const isSame = (mount: ComposeMount): boolean =>
      mount.type === 'bind' && below(source, mount.source ?? '') === '';
    const isOfServer = binds.some(
      (mount) => mount.target.startsWith('/var/lib/') && below(source, mount.source ?? '') !== undefined,
    );
    const isWritten = binds.some(
      (mount) => mount.read_only !== 'true' && below(mount.source ?? '', source) !== undefined,
    );
    return isWritten && !isOfServer && !others.some((mount) => hides(mount) || isSame(mount))
      ? { source, target }
      : [];
  });
}

/** Returns whether the image has what the mount had, and notes that. */
function isCode(mount: ComposeMount, context: ServiceContext): boolean {
  const isCopied = isInImage(mount, context);
  if (!isCopied && !holdsCode(mount, context)) return false;
  const how = isCopied ? 'the Dockerfile' : '`build.copy`';
  context.note(
    'volumes',
    `${mount.target} is not mounted, because ${how} puts ${mount.source} into the image; what the service writes there is lost with each pod, unless it is in a volume`,
  );
  return true;
}

/** `volume import` refuses a folder that is missing or empty. */
function importAdvice(volume: string, source: string, { facts }: ServiceContext): string {
  const found = facts.paths.get(source);
  return found?.kind === 'folder' && found.files?.length !== 0
    ? `without the contents of ${source}; to copy them: holdfast volume import ${volume} ${shellWord(source)} --context .`
    : `which starts with the files of the image; none were found in ${source}`;
}

/** Compose keeps the volumes that an image declares across restarts and new versions. */
function imageVolumes({ service: { source, image } }: ServiceContext): ComposeMount[] {
  const mounted = [
    ...(source.volumes ?? []).map(({ target }) => posix.resolve('/', target)),
    source['tmpfs'],
  ].flat();
  return keysOf(image.Volumes)
    .map((path) => posix.resolve('/', path))
    .filter((path) => !mounted.includes(path) && !/^(\/var)?\/(tmp|run|sys)(\/|$)/.test(path))
    .map((target) => ({ type: 'volume', target }));
}

const PACKAGE_FOLDER = /\/(node_modules|vendor|\.venv|\.next|(local|vendor)\/bundle)\/$/;

function whyLeftOut(mount: ComposeMount, context: ServiceContext): string | undefined {
  if (mount.type === 'bind') return whyBindIsLeftOut(mount, context);
  if (mount.type !== 'volume') return `its type is ${mount.type}`;
  const { copied = [] } = context.service.image;
  const path = posix.join(mount.target, '/');
  // A volume with a name may hold data, unless it is where a package manager installs.
  const hasFiles =
    (mount.source === undefined && copied.some(({ target }) => `${target}/`.startsWith(path))) ||
    PACKAGE_FOLDER.test(path);
  return (context.service.source.build ?? copiesOf(context)) !== undefined &&
    hasFiles &&
    !DATA_FOLDER.test(path)
    ? 'an empty volume would hide what the image has there; files written there are lost with each release'
    : undefined;
}

function whyBindIsLeftOut(
  { source = '', read_only }: ComposeMount,
  { facts, services }: ServiceContext,
): string | undefined {
  const kind = facts.paths.get(source)?.kind;
  if (/^\/etc\/(localtime|timezone)$|\/zoneinfo\//.test(source))
    return `${source} belongs to the host; set TZ in \`env\`, or the service runs in its image's time zone`;
  if (belongsToHost(source)) return `${source} belongs to the host`;
  if (kind === 'file') return `${source} is outside the project`;
  if (kind === undefined && /[^/.]\.\w+$/.test(source)) return `${source} does not exist`;
  if (read_only === 'true' && !services.some((other) => writesTo(source, other)))
    return `${source} is a read-only folder; list its files in \`files\`, or add it to \`build.copy\``;
  return /^\.\/?$/.test(source)
    ? 'it is the whole project; if the image needs it, add it to `build.copy`'
    : undefined;
}

function writesTo(folder: string, { source: { volumes = [] } }: KeptService): boolean {
  return volumes.some(({ source, read_only }) => source === folder && read_only !== 'true');
}

export function translateFiles(context: ServiceContext): Keys {
  const { service, note } = context;
  for (const key of ['secrets', 'configs'] as const)
    for (const grant of service.source[key] ?? [])
      if (keysOf(grant).some((name) => ['uid', 'gid', 'mode'].includes(name)))
        note(key, `${grant.source} loses its owner and mode`);
  const entries = service.files.flatMap((mounted): [string, Keys][] => {
    const { key, path, file, text } = mounted;
    if ((file ?? text) === undefined) {
      note(key, `${path} is left out, because it is not an existing file; add it to \`files\``);
      return [];
    }
    if (path === '/etc/hosts' || path === '/etc/resolv.conf') {
      note(
        key,
        `${path} is left out, because the names of the services and the database resolve through the pod's own`,
      );
      return [];
    }
    if (mounted.mayBeWritten === true)
      note(
        key,
        `${path} is now read-only; if the service writes to it, put its folder into \`volumes\` instead`,
      );
    if (mounted.isProgram === true && text?.startsWith('#!') !== false)
      note(key, `${path} is no longer executable; start it through its interpreter`);
    if (text?.includes('127.0.0.11') === true)
      note(
        key,
        `${path} names Docker's DNS server; remove that \`resolver\`, and name hosts without variables`,
      );
    return [[path, sourceOf(mounted, context)]];
  });
  return { ...secretFiles(context), ...Object.fromEntries(entries) };
}

const MAY_HAVE_SECRET =
  /(?<!proxy_?|cgi_|wsgi_|grpc_|by)pass|pwd|secret|token(?!s)|salt|(?<!certificate_)key|auth|credential|:\S*@/i;

/** The project's file stays as it is, so that Compose keeps working. */
function sourceOf({ key, path, file, text = '' }: MountedFile, context: ServiceContext): Keys {
  const { secrets, service } = context;
  if (key !== 'secrets') noteUnreachable(text, key, context);
  if (file !== undefined) return { file };
  const content = withoutUnset(text, key, context);
  if (key !== 'secrets' && !hasPlaceholder(content) && !MAY_HAVE_SECRET.test(content))
    return { value: content };
  const isComplete = placeholdersIn(content).every(({ kind }) => kind === 'secret');
  return secrets.add(
    service.name,
    path.slice(1).replaceAll(/[^\w.-]/g, '_'),
    isComplete ? revealed(content) : undefined,
  );
}
