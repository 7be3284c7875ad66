/** Translates `volumes`, `secrets` and `configs` into `volumes` and `files`. Pure. */
import { posix } from 'node:path';
import { keysOf } from '../../../base/raw-value.ts';
import { shellWord } from '../../../base/shell-command.ts';
import { belongsToHost } from './inspect-compose.ts';
import { boundFiles, type MountedFile } from './mounted-files.ts';
import { anonymousSource } from './peers.ts';
import type { ComposeMount } from './project/compose-schema.ts';
import { hasPlaceholder, placeholdersIn, revealed } from './project/placeholder.ts';
import { noteUnreachable } from './translate-addresses.ts';
import { withoutUnset } from './translate-environment.ts';
import { noteOtherKeys, type Keys, type Peer, type ServiceContext } from './translation.ts';

export function translateVolumes(context: ServiceContext): Keys {
  const { peer, facts } = context;
  const volumes: Keys = {};
  const own = (peer.source.volumes ?? []).filter((mount) => boundFiles(mount, facts).length === 0);
  for (const mount of [...own, ...imageVolumes(context)]) {
    const path = posix.resolve('/', mount.target);
    const note = (message: string): void => context.note('volumes', `${mount.target} ${message}`);
    const { source = anonymousSource(peer.composeName, path) } = mount;
    const name = (): string => context.volumeName(source);
    const reason = whyLeftOut(mount, context);
    if (reason !== undefined) note(`is left out, because ${reason}${copyAdvice(mount, context)}`);
    else if (Object.hasOwn(volumes, name())) note('is left out, because a service mounts a volume only once');
    else {
      volumes[name()] = { path };
      if (mount.type === 'bind')
        note(`became the volume ${name()}, ${importAdvice(name(), source, context)}`);
      if (mount.read_only === 'true') note('is writable');
      noteOtherKeys(mount, ['type', 'source', 'target', 'read_only'], 'volumes', context.note);
    }
  }
  return volumes;
}

/** `volume import` refuses a folder that is missing or empty. */
function importAdvice(volume: string, source: string, { facts }: ServiceContext): string {
  const found = facts.paths.get(source);
  return found?.kind === 'folder' && found.files?.length !== 0
    ? `without the contents of ${source}; to copy them: holdfast volume import ${volume} ${shellWord(source)} --context .`
    : `which starts with the files of the image; none were found in ${source}`;
}

/** A development setup often has its code only in a mount. */
function copyAdvice({ type, source = '', target }: ComposeMount, { peer, facts }: ServiceContext): string {
  const path = posix.join(target, '/');
  const isCopied = peer.image.copied?.some(
    (to) => posix.join(to, '/').startsWith(path) || path.startsWith(posix.join(to, '/')),
  );
  return type !== 'bind' || facts.paths.get(source)?.kind !== 'folder' || isCopied === true
    ? ''
    : `. No Dockerfile of this service copies anything there, so add a COPY of ${source} to ${target}`;
}

/** Compose keeps the volumes that an image declares across restarts and new versions. */
function imageVolumes({ peer: { source, image } }: ServiceContext): ComposeMount[] {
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
const DATA_FOLDER =
  /(^|[/_.-])(uploads?|data|media|files|attachments|backups?|logs?|storage\/app(\/public)?)\/?$/;

function whyLeftOut(mount: ComposeMount, context: ServiceContext): string | undefined {
  if (mount.type === 'bind') return whyBindIsLeftOut(mount, context);
  if (mount.type !== 'volume') return `its type is ${mount.type}`;
  const { copied = [] } = context.peer.image;
  const path = posix.join(mount.target, '/');
  // A volume with a name may hold data, unless it is where a package manager installs.
  const hasFiles =
    (mount.source === undefined && copied.some((to) => `${to}/`.startsWith(path))) ||
    PACKAGE_FOLDER.test(path);
  return context.peer.source.build !== undefined && hasFiles && !DATA_FOLDER.test(path)
    ? 'an empty volume would hide what the image has there; files written there are lost with each release'
    : undefined;
}

function whyBindIsLeftOut(
  { source = '', read_only }: ComposeMount,
  { facts, peer, peers }: ServiceContext,
): string | undefined {
  const kind = facts.paths.get(source)?.kind;
  if (belongsToHost(source)) return `${source} belongs to the host`;
  if (kind === 'file') return `${source} is outside the project`;
  if (kind === undefined && /[^/.]\.\w+$/.test(source)) return `${source} does not exist`;
  return whyFolderIsLeftOut(
    source,
    read_only === 'true' && !peers.some((other) => writesTo(source, other)),
    kind === 'folder' && peer.source.build !== undefined && !DATA_FOLDER.test(source),
  );
}

function writesTo(folder: string, { source: { volumes = [] } }: Peer): boolean {
  return volumes.some(({ source, read_only }) => source === folder && read_only !== 'true');
}

function whyFolderIsLeftOut(source: string, isReadOnly: boolean, isBesideBuild: boolean): string | undefined {
  if (isReadOnly)
    return `${source} is a read-only folder; list its files in \`files\`, or put them into the image`;
  return isBesideBuild || /^\.\/?$/.test(source)
    ? `${source} seems to hold code, which belongs in the image; if it holds data, add a volume`
    : undefined;
}

export function translateFiles(context: ServiceContext): Keys {
  const { peer, note } = context;
  for (const key of ['secrets', 'configs'] as const)
    for (const grant of peer.source[key] ?? [])
      if (keysOf(grant).some((name) => ['uid', 'gid', 'mode'].includes(name)))
        note(key, `${grant.source} loses its owner and mode`);
  const entries = peer.files.flatMap((mounted): [string, Keys][] => {
    const { key, path, file, text } = mounted;
    if ((file ?? text) === undefined) {
      note(key, `${path} is left out, because it is not an existing file; add it to \`files\``);
      return [];
    }
    if (mounted.isProgram === true && text?.startsWith('#!') !== false)
      note(key, `${path} is no longer executable; start it through its interpreter`);
    if (text?.includes('127.0.0.11') === true)
      note(
        key,
        `${path} names Docker's DNS server; remove that \`resolver\`, and name hosts without variables`,
      );
    return [[path, sourceOf(mounted, context)]];
  });
  return Object.fromEntries(entries);
}

const MAY_HAVE_SECRET =
  /(?<!proxy_?|cgi_|wsgi_|grpc_|by)pass|pwd|secret|token(?!s)|salt|(?<!certificate_)key|auth|credential|:\S*@/i;

/** The project's file stays as it is, so that Compose keeps working. */
function sourceOf({ key, path, file, text = '' }: MountedFile, context: ServiceContext): Keys {
  const { secrets, peer } = context;
  if (key !== 'secrets') noteUnreachable(text, key, context);
  if (file !== undefined) return { file };
  const content = withoutUnset(text, key, context);
  if (key !== 'secrets' && !hasPlaceholder(content) && !MAY_HAVE_SECRET.test(content))
    return { value: content };
  const isComplete = placeholdersIn(content).every(({ kind }) => kind === 'secret');
  return secrets.add(
    peer.name,
    path.slice(1).replaceAll(/[^\w.-]/g, '_'),
    isComplete ? revealed(content) : undefined,
  );
}
