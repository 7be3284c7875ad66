/** Lists the files that a container gets from bind mounts, `secrets` and `configs`. Pure. */
import { posix } from 'node:path';
import { valueAt } from '@holdfast/base';
import { isActive, type ComposeFacts } from './inspect-compose.ts';
import type { ComposeMount, ComposeService } from './project/compose-schema.ts';

export interface MountedFile {
  readonly key: 'volumes' | 'secrets' | 'configs';
  /** The path in the container. */
  readonly path: string;
  /** The path in the project, if it is an existing file. */
  readonly file?: string | undefined;
  readonly text?: string | undefined;
  readonly isProgram?: boolean;
  /** Whether the container could write to it, and is not known to only read it. */
  readonly mayBeWritten?: boolean;
}

export function mountedFiles(service: ComposeService, facts: ComposeFacts): MountedFile[] {
  const granted = (['secrets', 'configs'] as const).flatMap((key) =>
    (service[key] ?? []).map(({ source, target = source }): MountedFile => {
      const { file = '', content } = (valueAt(facts.compose[key], source) ?? {}) as {
        file?: string;
        content?: string;
      };
      return {
        key,
        path: posix.resolve(key === 'secrets' ? '/run/secrets' : '/', target),
        text: content,
        ...fileAt(file, facts),
      };
    }),
  );
  return [...granted, ...(service.volumes ?? []).flatMap((mount) => boundFiles(mount, facts))];
}

function fileAt(file: string, { paths }: ComposeFacts): Partial<MountedFile> {
  const found = paths.get(file);
  return found?.kind === 'file' ? { file, text: found.text, isProgram: found.isProgram } : {};
}

/** A small folder counts as its files if the container only reads it. */
export function boundFiles(mount: ComposeMount, facts: ComposeFacts): MountedFile[] {
  const { type, source = '', target } = mount;
  const found = facts.paths.get(source);
  if (type !== 'bind' || found === undefined || /^\/|^\.\/?$/.test(source)) return [];
  const at = (file: string, name = ''): MountedFile => ({
    key: 'volumes',
    path: posix.resolve('/', target, name),
    ...fileAt(file, facts),
    mayBeWritten: mayBeWritten(mount, file, facts),
  });
  if (found.kind === 'file') return [at(source)];
  const names = isOnlyRead(mount) && !isFilledByOther(mount, facts) ? (found.files ?? []) : [];
  return names.map((name) => at(posix.join(source, name), name));
}

/** Servers only read their configuration, except Redis Sentinel. An empty file is there to be filled. */
function mayBeWritten(mount: ComposeMount, file: string, facts: ComposeFacts): boolean {
  if (mount.read_only === 'true') return false;
  const isConfiguration =
    isOnlyRead(mount) && /^\/(etc|usr\/local\/etc|docker-entrypoint)/.test(mount.target);
  return !isConfiguration || file.includes('sentinel') || fileAt(file, facts).text === '';
}

/** A copy of the files would miss what the other container writes later, such as renewed certificates. */
function isFilledByOther({ source }: ComposeMount, facts: ComposeFacts): boolean {
  return Object.values(facts.compose.services ?? {})
    .filter((service) => isActive(service, facts))
    .flatMap(({ volumes = [] }) => volumes)
    .some((other) => other.source === source && !isOnlyRead(other));
}

function isOnlyRead({ read_only, target }: ComposeMount): boolean {
  return (
    read_only === 'true' ||
    /\/etc\/(nginx|apache2|httpd|caddy|php|mysql|redis|haproxy|prometheus)|^\/usr\/local\/etc|\.d\/?$/.test(
      target,
    )
  );
}
