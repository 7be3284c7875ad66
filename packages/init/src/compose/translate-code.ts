/** Decides how a service gets the code and the `.env` that Compose gave it from the project's folder. Pure. */
import { posix } from 'node:path';
import { defined, keysOf } from '@holdfast/base';
import { unlessEmpty } from '@holdfast/spec/parse';
import { dockerfileOf } from './image-config.ts';
import { hasNoDatabaseClient, isRuntime, numericUser } from './known-images.ts';
import { boundFiles } from './mounted-files.ts';
import type { ComposeMount } from './project/compose-schema.ts';
import { below, CODE_FILE, SECRET_FILES, sourcesIn } from './source-files.ts';
import type { Keys, KeptService, ServiceContext } from './translation.ts';

type Context = Pick<ServiceContext, 'service' | 'services' | 'facts'>;

/** A path in the project, and where the container has it. */
interface Placed {
  readonly source: string;
  readonly target: string;
}

export const DATA_FOLDER =
  /(^|[/_.-])(uploads?|data|media|files|attachments|backups?|logs?|storage(\/app(\/public)?)?)\/?$/;

function copiedBy({ source: { build }, image }: KeptService): Placed[] {
  return (image.copied ?? []).flatMap(({ sources, target }) =>
    sources.map((source) => ({ source: posix.join(build?.context ?? '.', source), target })),
  );
}

/** Returns whether the Dockerfile copies a mounted folder to the place of the mount. */
export function isInImage({ type, source = '', target }: ComposeMount, { service, facts }: Context): boolean {
  if (type !== 'bind' || DATA_FOLDER.test(source) || facts.paths.get(source)?.kind !== 'folder') return false;
  return copiedBy(service).some((copy) => {
    const inner = below(copy.source, source);
    return inner !== undefined && posix.resolve(copy.target, inner) === posix.resolve('/', target);
  });
}

/** An application's image, such as WordPress, fills its folder by itself, so that folder is data. */
export function holdsCode(mount: ComposeMount, { service, services, facts }: Context): boolean {
  const { type, source = '', target } = mount;
  if (type !== 'bind' || DATA_FOLDER.test(source) || boundFiles(mount, facts).length > 0) return false;
  const builds = ({ source: { build, volumes = [] } }: KeptService): boolean =>
    build !== undefined && volumes.some((other) => other.source === source);
  const isDeclared = keysOf(service.image.Volumes).some((path) => below(path, target) !== undefined);
  return (
    (builds(service) || (!isDeclared && (isRuntime(service.image) || services.some(builds)))) &&
    sourcesIn(facts.sources, source).some(([path]) => CODE_FILE.test(path))
  );
}

/** Returns `build.copy`, for the code that is only mounted. */
export function copiesOf(context: Context): Keys | undefined {
  const { volumes = [] } = context.service.source;
  const copies = volumes
    .filter((mount) => holdsCode(mount, context) && !isInImage(mount, context))
    .map(({ source = '', target }): [string, Keys] => {
      const except = unlessEmpty(notCopied({ source, target }, context));
      const keys = defined({ folder: source, owner: ownerOf(context.service), except });
      return [posix.resolve('/', target), keys];
    });
  return unlessEmpty(Object.fromEntries(copies));
}

/** A volume hides what the folder has there, such as the host's node_modules, and mounted data must not reach a registry. */
function notCopied(code: Placed, { service, services }: Context): string[] {
  const hidden = (service.source.volumes ?? []).flatMap(
    ({ type, target }) => (type === 'volume' && below(code.target, target)) || [],
  );
  // Laravel does not start without the folders in `storage`.
  const data = services
    .flatMap(({ source: { volumes = [] } }) => volumes)
    .filter(
      ({ type, source = '', target }) =>
        type === 'bind' &&
        (target.startsWith('/var/lib/') || (DATA_FOLDER.test(source) && !/storage\/?$/.test(source))),
    );
  return [...new Set([...hidden, ...data.flatMap(({ source = '' }) => below(code.source, source) || [])])];
}

/** The mount was writable, and frameworks keep caches beside their code. PHP's servers start as root and then change their user. */
function ownerOf({ source, image }: KeptService): string | undefined {
  const user = source.user ?? image.User ?? '';
  if (/^(root|0|)(:|$)/.test(user))
    return /(^|\/)php:.*(fpm|apache)/.test(image.name) ? 'www-data' : undefined;
  return /^[\w:-]+$/.test(user) ? numericUser(user, image) : undefined;
}

const READS_DOTENV =
  /dotenv|["'/]\.env["']|\bdecouple\b|read_env|laravel|symfony|@nestjs\/config|"(prisma|next|nuxt|vite|react-scripts)"/i;

/** Returns the entries of `files` for the secrets that the code reads from its own folder. `init` keeps those out of images. */
export function secretFiles(context: ServiceContext): Keys {
  const { service, facts, note } = context;
  if (hasNoDatabaseClient(service.image)) return {};
  const copied = copiedBy(service);
  const mounted = (service.source.volumes ?? []).filter(
    (mount) => holdsCode(mount, context) || isInImage(mount, context),
  );
  const entries = SECRET_FILES.flatMap((name) => {
    const isIgnored = facts.ignoredFiles.has(posix.join(service.source.build?.context ?? '.', name));
    return [...(isIgnored ? [] : copied), ...mounted].flatMap(({ source = '', target }): [string, Keys][] => {
      const file = posix.join(source, name);
      const path = posix.resolve('/', target, name);
      if (facts.paths.get(file)?.kind !== 'file' || copied.some((copy) => copy.source === file)) return [];
      if (name === '.env' && !readsDotenv(sourcesIn(facts.sources, source))) return [];
      note('', `gets ${file} as the read-only file ${path}, because secrets stay out of the image`);
      return [[path, { file }]];
    });
  });
  return Object.fromEntries(entries);
}

/** Otherwise the file is only for Compose, and may have the secrets of other services. */
function readsDotenv(sources: readonly (readonly [path: string, text: string])[]): boolean {
  return sources.some(([path, text]) => path.endsWith('artisan') || READS_DOTENV.test(text));
}

/** Notes what the code needs and a cluster does not give it. */
export function noteCode(context: ServiceContext): void {
  notePrompt(context);
  noteBrowserAddresses(context);
  noteCompiledDotenv(context);
}

/** These images start a prompt by default. The list stands in where an image could not be looked up. */
const STARTS_PROMPT =
  /^(ruby|python|node|golang|openjdk|eclipse-temurin|php(?!.*(fpm|apache))|alpine|debian|ubuntu)(:|$)/;

function notePrompt({ service, note }: ServiceContext): void {
  const { entrypoint, command } = service.source;
  const { Cmd, Entrypoint } = service.image;
  const start = [...(entrypoint ?? Entrypoint ?? []), ...(command ?? (entrypoint ? [] : Cmd) ?? [])].join(
    ' ',
  );
  const isPrompt =
    /^(\S*entrypoint\S* )?(\/bin\/sh -c )?(\/bin\/)?(bash|sh|irb|jshell|node|python3?|php -a)$/.test(start);
  if (isPrompt || (start === '' && STARTS_PROMPT.test(service.image.name)))
    note(
      'command',
      'the container starts only a prompt, which exits without a terminal; set `command` to what you type there',
    );
}

/** A bundler writes these variables into the browser's code while the image is built. */
function noteCompiledDotenv({ service, facts, note }: ServiceContext): void {
  const { build } = service.source;
  if (build === undefined) return;
  const dotenv = posix.join(build.context ?? '.', '.env');
  const dockerfile = facts.dockerfiles.get(dockerfileOf(build)) ?? '';
  const isCompiledIn = keysOf(facts.envFiles.get(dotenv)).some((name) =>
    /^(REACT_APP|VUE_APP|VITE|NEXT_PUBLIC)_/.test(name),
  );
  if (
    isCompiledIn &&
    /^\s*RUN .*\b(npm|yarn|pnpm|bun)\b.*\bbuild\b/im.test(dockerfile) &&
    !/^\s*COPY .*\.env\s/im.test(dockerfile)
  )
    note(
      'build',
      `reads ${dotenv}, which stays out of the image; if it has no secret, add \`COPY .env .\` and remove it from .dockerignore`,
    );
}

const MOST_LISTED_FILES = 3;

/** A service's own port is mostly in a log line, but that of another service is an address for the browser. */
function noteBrowserAddresses({ service, services, facts, note }: ServiceContext): void {
  const foldersOf = ({ source: { build, volumes = [] } }: KeptService): string[] => [
    ...(build === undefined ? [] : [build.context ?? '.']),
    ...volumes.flatMap(({ type, source = '' }) => (type === 'bind' ? [source] : [])),
  ];
  const args = Object.values(service.source.build?.args ?? {}).join(' ');
  const texts = foldersOf(service).flatMap((folder) => {
    const dotenv = posix.join(folder, '.env');
    const variables = Object.values(facts.envFiles.get(dotenv) ?? {}).join(' ');
    return [...sourcesIn(facts.sources, folder), [dotenv, variables] as const];
  });
  for (const other of services.filter((one) => one !== service && one.isHttp)) {
    const port = other.ports[0]?.published;
    const names = Object.keys(service.variables).filter(
      (name) => /^\w+$/.test(name) && service.variables[name] === String(port),
    );
    const forms = [port, ...names.map((name) => `.{1,30}${name}`)].join('|');
    const address = new RegExp(String.raw`//(localhost|127\.0\.0\.1):(${forms})\b`);
    const places = [...texts, ['build.args', args] as const]
      .filter(
        ([path, text]) =>
          address.test(text) &&
          foldersOf(other).every((folder) => !below(folder, path) || path === 'build.args'),
      )
      .map(([path]) => path);
    if (places.length > 0)
      note(
        '',
        `has localhost:${port} in ${[...new Set(places)].slice(0, MOST_LISTED_FILES).join(', ')}; on a cluster, write the address at which users reach ${other.name}`,
      );
  }
}
