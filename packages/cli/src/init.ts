/** `holdfast init` and `schema` help to write a `holdfast.yaml`. */
import { existsSync } from 'node:fs';
import { appendFile, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { errorCode, OperationError, UserError } from '@holdfast/base';
import { readIfThere } from '@holdfast/base/files';
import { listed, shellWord } from '@holdfast/base/text';
import { proposeFile, type InspectOptions, type ProposedFile } from '@holdfast/init';
import { missingIgnoreLines } from '@holdfast/init/build-context';
import { APP_FILE_NAME, neededSecrets, type App } from '@holdfast/spec';
import { parseApp } from '@holdfast/spec/parse';
import { appJsonSchema } from '@holdfast/spec/schema';
import type { CommandContext, CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';

type Translation = NonNullable<ProposedFile['compose']>;

/** On any other system, the next step is a cluster. */
const RUNS_APPLICATIONS = process.platform === 'linux';

export interface InitOptions extends CommonOptions {
  readonly compose?: boolean;
  readonly offline?: boolean;
}

/** Writes a holdfast.yaml for the folder, from its Compose file if it has one. It never overwrites an existing file. */
export async function init(
  { app, json, compose, offline }: InitOptions,
  context: CommandContext,
): Promise<number> {
  const folder = resolve(context.cwd, app ?? '.');
  const path = join(folder, APP_FILE_NAME);
  const options =
    compose === false ? undefined : await inspectOptions(offline === true || existsSync(path), context);
  const { text, compose: project } = await proposeFile(folder, options);
  if (context.interrupted.aborted) throw new OperationError('interrupted');
  await writeNew(path, text);
  const application = parseApp(text, APP_FILE_NAME);
  const ignores = await completeIgnoreFiles(folder, application);
  if (project === undefined) {
    const next = RUNS_APPLICATIONS
      ? 'start it on this machine: holdfast up'
      : 'deploy it to your current cluster: holdfast deploy --create-namespace --context .';
    const written = `${path} written. Read it through, then ${next}`;
    if (json === true)
      printJson(context, {
        written: path,
        ...(ignores.size === 0 ? {} : { dockerignores: [...ignores.keys()] }),
      });
    else print(context, [...describeIgnores(ignores), written].join('\n'));
    return 0;
  }
  const { notes, builds } = project;
  const next = nextCommands(application, project, app);
  const written = [`${path} written from ${listed(project.names)}.`, ...describeIgnores(ignores)];
  if (json === true)
    printJson(context, {
      written: path,
      compose: { read: project.names, notes, builds, dockerignores: [...ignores.keys()], next },
    });
  else print(context, [...written, ...report(application, project, next)].join('\n'));
  return 0;
}

async function inspectOptions(
  offline: boolean,
  { env, interrupted }: CommandContext,
): Promise<InspectOptions> {
  const isOffline = offline || !['', '0'].includes(env['HOLDFAST_OFFLINE'] ?? '');
  if (isOffline) return { shell: env };
  const { imageLookup } = await import('./lazy/image-lookup.ts');
  return { shell: env, lookUpImage: imageLookup({ env, interrupted }) };
}

/** Completes the ignore files of the application's builds. Returns the added lines by file. */
async function completeIgnoreFiles(folder: string, { services }: App): Promise<Map<string, string[]>> {
  const builds = services.flatMap(({ build }) => build ?? []);
  const missing = await missingIgnoreLines(folder, builds);
  for (const [file, lines] of missing) {
    const path = join(folder, file);
    const start = /[^\n]$/.test((await readIfThere(path)) ?? '') ? '\n' : '';
    await appendFile(path, `${start}${lines.join('\n')}\n`);
  }
  return missing;
}

function isUnusual(line: string): boolean {
  return !/(^|\/)(\.holdfast|holdfast\.yaml|\.env)$/.test(line);
}

function describeIgnores(added: ReadonlyMap<string, readonly string[]>): string[] {
  return [...added].map(
    ([file, lines]) =>
      `${file} written. Images no longer contain ${listed(lines)}.${lines.some(isUnusual) ? ' If the program reads such a file, it must be in `files`.' : ''}`,
  );
}

async function writeNew(path: string, text: string): Promise<void> {
  try {
    await writeFile(path, text, { flag: 'wx' });
  } catch (error) {
    const code = errorCode(error);
    if (code === 'EEXIST')
      throw new UserError(`${path} already exists; it was left unchanged`, { cause: error });
    throw new UserError(`${path} could not be written (${String(code)})`, { cause: error });
  }
}

/** A machine runs no images, so it is the target only if every service has `run`. */
function nextCommands(app: App, { secrets }: Translation, folder: string | undefined): string[] {
  const needsCluster = !RUNS_APPLICATIONS || app.services.some(({ run, command }) => run === command);
  const place = folder === undefined ? '' : ` --app ${shellWord(folder)}`;
  const flags = needsCluster ? ` --context .${place}` : place;
  const needed = neededSecrets(app);
  const unknown = needed.filter(({ key = '' }) => secrets.get(key) === undefined);
  return [
    ...new Set(unknown.map(({ secret, key }) => `holdfast secret set ${secret} ${key}${flags}`)),
    ...(needed.length > unknown.length ? [`holdfast secret import${flags}`] : []),
    `holdfast ${needsCluster ? 'deploy --create-namespace' : 'up'}${flags}`,
  ];
}

function report(
  { services, volumes = [] }: App,
  { notes, builds }: Translation,
  next: readonly string[],
): string[] {
  const section = (title: string, lines: readonly string[]): string[] =>
    lines.length === 0 ? [] : ['', title, ...[...new Set(lines)].map((line) => `  ${line}`)];
  return [
    ...section('Not translated, or to check:', notes),
    ...section(
      "These volumes start with the image's files. `holdfast volume import` brings their data along:",
      volumes.map(({ name }) => name),
    ),
    ...section('Build these images, and push them where your cluster can pull them:', builds),
    ...section(nextTitle(services), next),
  ];
}

function nextTitle(services: App['services']): string {
  const toCluster =
    'Read it through, then deploy it to your current cluster. Unless that is a local one, deploy also needs --registry HOST/PATH:';
  if (!RUNS_APPLICATIONS) return toCluster;
  const onlyImages = services.filter(({ run, command }) => run === command).map(({ name }) => name);
  return onlyImages.length === 0
    ? 'Read it through, then start it on this machine. For a cluster, add --context . and use deploy instead of up:'
    : `A machine runs no images, so \`holdfast up\` needs \`run\` for ${onlyImages.join(', ')}.\n${toCluster}`;
}

export function schema(context: CommandContext): Promise<number> {
  context.stdout.write(`${JSON.stringify(appJsonSchema(), undefined, 2)}\n`);
  return Promise.resolve(0);
}
