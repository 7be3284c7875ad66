/** Translates `volumes`, `secrets` and `configs` into `volumes` and `files`. Pure. */
import { posix } from 'node:path';
import { keysOf, valueAt } from '../../../base/raw-value.ts';
import type { ComposeMount } from './compose-schema.ts';
import { hasPlaceholder } from './interpolate.ts';
import { noteOtherKeys, type Keys, type ServiceContext } from './translation.ts';

export function translateMounts(context: ServiceContext): { volumes: Keys; files: Keys } {
  const volumes: Keys = {};
  const files: Keys = { ...grantedFiles('secrets', context), ...grantedFiles('configs', context) };
  for (const mount of context.peer.source.volumes ?? []) {
    const path = posix.normalize(mount.target).replace(/\/$/, '');
    const note = (message: string): void => context.note('volumes', `${mount.target} ${message}`);
    const { source = `${context.peer.name}-${posix.basename(path)}` } = mount;
    const name = (): string => context.volumeName(source);
    const reason = whyLeftOut(mount, context);
    if (reason !== undefined) note(`is left out, because ${reason}`);
    else if (mount.type === 'bind' && context.facts.paths.get(source) === 'file')
      files[path] = { file: source };
    else if (Object.hasOwn(volumes, name())) note('is left out, because a service mounts a volume only once');
    else {
      volumes[name()] = { path };
      if (mount.type === 'bind') note(`became the volume ${name()}, without the contents of ${source}`);
      if (mount.read_only === 'true') note('is writable');
      noteOtherKeys(mount, ['type', 'source', 'target', 'read_only'], 'volumes', context.note);
    }
  }
  return { volumes, files };
}

function whyLeftOut(mount: ComposeMount, context: ServiceContext): string | undefined {
  if (mount.type === 'bind') return whyBindIsLeftOut(mount, context);
  if (mount.type !== 'volume') return `its type is ${mount.type}`;
  const isDevelopment = mount.source === undefined && context.peer.source.build !== undefined;
  return isDevelopment ? 'an empty volume would hide what the image has there' : undefined;
}

function whyBindIsLeftOut(
  { source = '', read_only }: ComposeMount,
  { facts, peer }: ServiceContext,
): string | undefined {
  const kind = facts.paths.get(source);
  if (/^\/(etc|proc|sys|dev|run|var\/run|usr)(\/|$)/.test(source)) return `${source} belongs to the host`;
  if (kind === 'file') return source.startsWith('/') ? `${source} is outside the project` : undefined;
  if (kind === undefined && /[^/.]\.\w+$/.test(source)) return `${source} does not exist`;
  return whyFolderIsLeftOut(
    source,
    read_only === 'true',
    kind === 'folder' && peer.source.build !== undefined,
  );
}

function whyFolderIsLeftOut(source: string, isReadOnly: boolean, isBesideBuild: boolean): string | undefined {
  if (isReadOnly)
    return `${source} is a read-only folder; list its files in \`files\`, or put them into the image`;
  return isBesideBuild || /^\.\/?$/.test(source)
    ? `${source} seems to hold code, which belongs in the image; if it holds data, add a volume`
    : undefined;
}

function grantedFiles(kind: 'secrets' | 'configs', { peer, facts, note }: ServiceContext): Keys {
  const entries = (peer.source[kind] ?? []).flatMap((grant): [string, Keys][] => {
    const { source, target = source } = grant;
    const path = posix.resolve(kind === 'secrets' ? '/run/secrets' : '/', target);
    const [file, content] = ['file', 'content'].map((key) => valueAt(facts.compose[kind], source, key));
    if (keysOf(grant).some((key) => ['uid', 'gid', 'mode'].includes(key)))
      note(kind, `${source} loses its owner and mode`);
    if (typeof file === 'string' && facts.paths.get(file) === 'file') return [[path, { file }]];
    if (typeof content === 'string' && !hasPlaceholder(content) && !/pass|secret|token/i.test(content))
      return [[path, { value: content }]];
    note(kind, `${source} is left out, because it is not an existing file; add ${path} to \`files\``);
    return [];
  });
  return Object.fromEntries(entries);
}
