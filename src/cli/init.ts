/** `holdfast init` and `schema` help to write a `holdfast.yaml`. */
import { writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { initFile } from '../app/init/init-file.ts';
import { inspectFolder } from '../app/init/inspect-folder.ts';
import { appJsonSchema } from '../app/schema/json-schema.ts';
import { APP_FILE_NAME } from '../app/load.ts';
import { errorCode, UserError } from '../base/errors.ts';
import type { CommandContext, CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';

/** Writes a commented holdfast.yaml for the folder. It never overwrites an existing file. */
export async function init({ app, json }: CommonOptions, context: CommandContext): Promise<number> {
  const folder = resolve(context.cwd, app ?? '.');
  const path = join(folder, APP_FILE_NAME);
  const text = initFile(await inspectFolder(folder));
  try {
    await writeFile(path, text, { flag: 'wx' });
  } catch (error) {
    const code = errorCode(error);
    if (code === 'EEXIST')
      throw new UserError(`${path} already exists; it was left unchanged`, { cause: error });
    throw new UserError(`${path} could not be written (${String(code)})`, { cause: error });
  }
  if (json === true) printJson(context, { written: path });
  else print(context, `${path} written. Read it through, then: holdfast up`);
  return 0;
}

export function schema(context: CommandContext): Promise<number> {
  context.stdout.write(`${JSON.stringify(appJsonSchema(), undefined, 2)}\n`);
  return Promise.resolve(0);
}
