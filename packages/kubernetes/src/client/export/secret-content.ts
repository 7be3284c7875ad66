/** Keeps secrets out of an exported chart, which is meant to be committed. Messages name the key, and never its value. */
import { resolve } from 'node:path';
import { UserError, valueAt } from '@holdfast/base';
import { textDecoder } from '@holdfast/base/files';
import { shellWord } from '@holdfast/base/text';
import { kindByContent } from '@holdfast/init/build-context';
import { placeholderFile } from '@holdfast/migrator/files';
import { readNamedFile } from '@holdfast/spec/parse';
import type { AppSpec, ServiceSpec } from '@holdfast/spec';
import type { Manifest } from '../../platform/objects/manifest.ts';
import type { ClusterFile } from '../deploy/cluster-file.ts';

/** A local file that a service's `files` names. */
export interface MountedFile {
  readonly service: string;
  /** The path in the container. */
  readonly path: string;
  /** The local path, as it is written in `holdfast.yaml`. */
  readonly file: string;
  readonly content: Buffer;
}

export interface ExportContent {
  /** The spec before its files are replaced with references to uploads. */
  readonly spec: AppSpec;
  readonly mounted: readonly MountedFile[];
  readonly uploads: readonly Manifest[];
}

const SECRET_PATH = /(^|\/)(\.holdfast\/|\.env\.[^/]*$)|\.(env|key|p12|pfx|jks|keystore)$|htpasswd$/i;

/** A value that starts with `$`, `{`, `%` or `<` is taken for a reference to a variable. */
const SIGNS: readonly (readonly [RegExp, string])[] = [
  [/PRIVATE KEY( BLOCK)?-----|AGE-SECRET-KEY-/, 'a private key'],
  [/:\/\/[^\s/:@]*:(?![${%<])[^\s/@]+@/, 'a URL with a password'],
  [
    /(passw(or)?d|secret|token|(api|secret|access|private)[_-]?key)["']?[ \t]*(=>|[:=])[ \t]*["']?(?!(true|false|null)\b)[^\s"'${%<>]/i,
    'a password or token',
  ],
];

/** @throws UserError for a file that cannot be read */
export async function readMountedFiles({ spec, folder }: ClusterFile): Promise<MountedFile[]> {
  const mounted: MountedFile[] = [];
  for (const [service, { files = {} }] of Object.entries(spec.services))
    for (const [path, { file }] of Object.entries(files)) {
      if (file === undefined) continue;
      const content = await readNamedFile(resolve(folder, file), `services.${service}.files.${path}`);
      mounted.push({ service, path, file, content });
    }
  return mounted;
}

/** Pure. @throws UserError that lists everything that is, or looks like, a secret, each with the Secret to create */
export function refuseSecrets({ spec, mounted, uploads }: ExportContent): void {
  const app = spec.name;
  const problems = [
    ...Object.entries(spec.services).flatMap(([name, service]) => inService(app, name, service)),
    ...mounted.flatMap((file) => inMountedFile(app, file)),
    ...(['url', 'replicas'] as const).flatMap((key) =>
      inLiteral(`database.${key}`, spec.database?.[key]?.value, `${app}-external-database`, key),
    ),
    ...uploads.flatMap(inPlaceholders),
  ];
  if (problems.length > 0)
    throw new UserError(
      ['Nothing was exported, because the chart would contain secrets:', ...problems].join('\n'),
    );
}

function inService(app: string, name: string, { envFrom = [], env = {}, files = {} }: ServiceSpec): string[] {
  const where = `services.${name}`;
  const secret = `${app}-${name}`;
  return [
    ...envFrom.flatMap(({ file }, index) => {
      const own = `${secret}-env-${index + 1}`;
      if (file === undefined) return [];
      const create = `${own} --from-env-file=${shellWord(file)}   # first remove quotes and trailing comments, which kubectl keeps`;
      return [problem(`${where}.envFrom: ${file} is an env file`, create, `{ secret: ${own} }`)];
    }),
    ...Object.entries(env).flatMap(([variable, source]) =>
      inLiteral(`${where}.env.${variable}`, source.value, `${secret}-env`, variable),
    ),
    ...Object.entries(files).flatMap(([path, source]) =>
      inLiteral(`${where}.files.${path}`, source.value, fileSecret(secret, path), 'content'),
    ),
  ];
}

function inLiteral(where: string, value: string | undefined, secret: string, key: string): string[] {
  const sign = value === undefined ? undefined : signIn(`${key}=${value}`);
  return sign === undefined ? [] : [keyProblem(`${where} seems to have ${sign}`, secret, key, 'FILE')];
}

function inMountedFile(app: string, { service, path, file, content }: MountedFile): string[] {
  const isNamedSo = SECRET_PATH.test(file) || SECRET_PATH.test(path);
  // A mounted file may be text or binary, so both its characters and its bytes are searched.
  const [found] = [
    textDecoder(content, { fatal: false }).decode(content),
    content.toString('latin1'),
  ].flatMap((text) => signIn(text) ?? kindByContent(file, text) ?? []);
  const sign = isNamedSo ? 'secrets, by its name' : found;
  if (sign === undefined) return [];
  const what = `services.${service}.files.${path}: ${file} seems to have ${sign}`;
  return [keyProblem(what, fileSecret(`${app}-${service}`, path), 'content', shellWord(file))];
}

function inPlaceholders(upload: Manifest): string[] {
  const text = valueAt(upload, 'data', placeholderFile);
  const sign = typeof text === 'string' ? signIn(text) : undefined;
  if (sign === undefined) return [];
  return [
    `  migrations: a placeholder seems to have ${sign}\n    Create a ConfigMap with the migration files, and write migrations: { configMap: NAME }`,
  ];
}

/** Returns what kind of secret the text seems to have. Pure. */
export function signIn(text: string): string | undefined {
  return SIGNS.find(([pattern]) => pattern.test(text))?.[1];
}

function fileSecret(prefix: string, path: string): string {
  return `${prefix}${path.toLowerCase()}`.replaceAll(/[^a-z0-9]+/g, '-').replace(/-$/, '');
}

function keyProblem(what: string, secret: string, key: string, file: string): string {
  return problem(what, `${secret} --from-file=${key}=${file}`, `{ secret: ${secret}, key: ${key} }`);
}

function problem(what: string, create: string, source: string): string {
  return `  ${what}\n    Run: kubectl create secret generic ${create}\n    and write: ${source}`;
}
