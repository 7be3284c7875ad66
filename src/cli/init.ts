/** `holdfast init` and `schema` help to write a `holdfast.yaml`. */
import { writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { composeFile, type ComposeResult } from '../app/init/compose/compose-file.ts';
import { inspectCompose } from '../app/init/compose/inspect-compose.ts';
import { initFile } from '../app/init/init-file.ts';
import { inspectFolder } from '../app/init/inspect-folder.ts';
import { appJsonSchema } from '../app/schema/json-schema.ts';
import { APP_FILE_NAME } from '../app/locate.ts';
import { parseApp } from '../app/parse.ts';
import { errorCode, UserError } from '../base/errors.ts';
import { listed } from '../base/format.ts';
import type { CommandContext, CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';

export interface InitOptions extends CommonOptions {
  readonly compose?: boolean;
}

/** Writes a holdfast.yaml for the folder, from its Compose file if it has one. It never overwrites an existing file. */
export async function init({ app, json, compose }: InitOptions, context: CommandContext): Promise<number> {
  const folder = resolve(context.cwd, app ?? '.');
  const path = join(folder, APP_FILE_NAME);
  const facts = await inspectFolder(folder);
  const project = compose === false ? undefined : await inspectCompose(folder, facts.files);
  if (project === undefined) {
    await writeNew(path, initFile(facts));
    if (json === true) printJson(context, { written: path });
    else print(context, `${path} written. Read it through, then start it on this machine: holdfast up`);
    return 0;
  }
  const result = composeFile(project, facts);
  const { text, notes, builds } = result;
  await writeNew(path, text);
  if (json === true) printJson(context, { written: path, compose: { read: project.names, notes, builds } });
  else print(context, [`${path} written from ${listed(project.names)}.`, ...nextSteps(result)].join('\n'));
  return 0;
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

function nextSteps({ text, notes, builds }: ComposeResult): string[] {
  const { services, volumes = [] } = parseApp(text, APP_FILE_NAME);
  const section = (title: string, lines: readonly string[]): string[] =>
    lines.length === 0 ? [] : ['', title, ...[...new Set(lines)].map((line) => `  ${line}`)];
  const fromShell = services.flatMap(({ env }) =>
    Object.values(env).flatMap((source) => (source.kind === 'from' ? [source.variable] : [])),
  );
  const onlyImages = services.filter(({ run, command }) => run === command).map(({ name }) => name);
  return [
    ...section('Not translated, or to check:', notes),
    ...section('Set these variables in your shell. Secrets are not copied into the file:', fromShell),
    ...section(
      'These volumes start empty:',
      volumes.map(({ name }) => name),
    ),
    ...section('Build these images, and push them where your cluster can pull them:', builds),
    '',
    onlyImages.length === 0
      ? 'Read it through, then start it on this machine: holdfast up'
      : `Read it through, then deploy it to a cluster: holdfast deploy\nA machine runs no images, so \`holdfast up\` needs \`run\` for ${onlyImages.join(', ')}.`,
  ];
}

export function schema(context: CommandContext): Promise<number> {
  context.stdout.write(`${JSON.stringify(appJsonSchema(), undefined, 2)}\n`);
  return Promise.resolve(0);
}
