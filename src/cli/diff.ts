/**
 * `holdfast diff` shows what `deploy` would change in the App and in the objects that are rendered from it. The exit
 * codes are those of diff(1): 0 for no difference, 1 for differences, 2 for an error.
 */
import { OperationError, UserError } from '../base/errors.ts';
import { RESOURCE_TYPES } from '../kube/kube-object.ts';
import type { AppObject } from '../platform/kubernetes/observe/kinds.ts';
import { requireAppType } from '../client/kubernetes/app-access.ts';
import { bundleOf } from '../client/kubernetes/bundle.ts';
import { loadClusterFile } from '../client/kubernetes/cluster-file.ts';
import { differences, mayShowOfSpec, type Difference } from '../client/kubernetes/differences.ts';
import { objectChanges, type ObjectChange } from '../client/kubernetes/object-changes.ts';
import { clusterOf } from './cluster-place.ts';
import { print, printJson } from './output.ts';
import { painter, type Paint } from './render-status.ts';
import { imagesOf } from './render.ts';
import type { CommonOptions, VerbContext } from './verb.ts';

const SAME = 0;
const DIFFERENT = 1;

export async function diff(options: CommonOptions, context: VerbContext): Promise<number> {
  try {
    return await compare(options, context);
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    // Exit code 1 would mean that there are differences.
    throw new UserError(error.message, { cause: error });
  }
}

async function compare(options: CommonOptions, context: VerbContext): Promise<number> {
  const { client, namespace } = await clusterOf(options, context);
  const { ref, spec } = await bundleOf(await loadClusterFile(options.app, context.cwd), namespace);
  const live = await client.get<AppObject>(RESOURCE_TYPES.App, ref).catch(requireAppType);
  const found = {
    app: live === undefined ? 'missing' : 'there',
    spec: differences(live?.spec, spec, mayShowOfSpec),
    objects: objectChanges(live?.spec, spec, { namespace, images: imagesOf(context.env) }),
  };
  const isSame = live !== undefined && found.spec.length === 0;
  if (options.json === true) printJson(context, found);
  else if (isSame) print(context, `${ref.name} in ${namespace} is what the file says`);
  else print(context, rendered(`App ${ref.name} in ${namespace}`, found, painter(context.stdout)));
  return isSame ? SAME : DIFFERENT;
}

interface Found {
  readonly app: string;
  readonly spec: readonly Difference[];
  readonly objects: readonly ObjectChange[];
}

function rendered(title: string, { app, spec, objects }: Found, paint: Paint): string {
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

function line({ path, before, after }: Difference, indent: string, paint: Paint): string {
  const values = [
    ...(before === undefined ? [] : [paint('red', `${indent}  - ${onOneLine(before)}`)]),
    ...(after === undefined ? [] : [paint('green', `${indent}  + ${onOneLine(after)}`)]),
  ];
  return [`${indent}${path}`, ...values].join('\n');
}

function onOneLine(text: string): string {
  return text.replaceAll('\n', '\\n');
}
