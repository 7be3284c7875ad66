/**
 * `holdfast diff` shows what `deploy` would change in the App and in the objects that are rendered from it. The exit
 * codes are those of diff(1): 0 for no difference, 1 for differences, 2 for an error.
 */
import { OperationError, UserError } from '@holdfast/base';
import { diffApp, type AppDiff } from '@holdfast/kubernetes/deploy';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';
import { painter, type Paint } from './display/render-status.ts';

const SAME = 0;
const DIFFERENT = 1;

export async function diff(options: CommonOptions, context: CommandContext): Promise<number> {
  try {
    return await compare(options, context);
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    // Exit code 1 would mean that there are differences.
    throw new UserError(error.message, { cause: error });
  }
}

async function compare(options: CommonOptions, context: CommandContext): Promise<number> {
  const { ref, ...found } = await diffApp(targetOf(options, context));
  const isSame = found.app === 'there' && found.spec.length === 0;
  const name = `${ref.name} in ${ref.namespace}`;
  if (options.json === true) printJson(context, found);
  else
    print(
      context,
      isSame ? `${name} matches the file` : rendered(`App ${name}`, found, painter(context.stdout)),
    );
  return isSame ? SAME : DIFFERENT;
}

function rendered(title: string, { app, spec, objects }: Omit<AppDiff, 'ref'>, paint: Paint): string {
  const isNew = app === 'missing';
  return [
    `${paint('bold', title)}${isNew ? ' would be made' : ''}`,
    ...(isNew ? [] : spec.map((difference) => line(difference, '  ', paint))),
    '',
    ...objects.flatMap(({ kind, name, change, differences: changed }) => [
      `${paint('bold', `${kind} ${name}`)}${change === 'changed' ? '' : ` would be ${change}`}`,
      ...changed.map((difference) => line(difference, '  ', paint)),
    ]),
  ].join('\n');
}

function line({ path, before, after }: AppDiff['spec'][number], indent: string, paint: Paint): string {
  const values = [
    ...(before === undefined ? [] : [paint('red', `${indent}  - ${onOneLine(before)}`)]),
    ...(after === undefined ? [] : [paint('green', `${indent}  + ${onOneLine(after)}`)]),
  ];
  return [`${indent}${path}`, ...values].join('\n');
}

function onOneLine(text: string): string {
  return text.replaceAll('\n', '\\n');
}
