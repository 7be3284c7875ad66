/** `holdfast export` writes an application as a Helm chart, and says what is in it. */
import { shellWord } from '@holdfast/base/text';
import { exportApp } from '@holdfast/kubernetes/deploy';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';

const TAKE_OVER = 'If `holdfast deploy` created the App there, add: --take-ownership --force-conflicts';

export interface ExportOptions extends CommonOptions {
  readonly holdfastImage?: string;
  readonly registry?: string;
  /** False leaves the cluster alone, even if the environment names one. */
  readonly cluster?: boolean;
}

export async function exportTo(
  folder: string,
  options: ExportOptions,
  context: CommandContext,
): Promise<number> {
  const { context: _, namespace: __, ...withoutCluster } = options;
  const target = targetOf(options.cluster === false ? withoutCluster : options, context);
  const exported = await exportApp(target, { ...options, folder });
  const { name, namespace = options.namespace ?? 'NAMESPACE', images, timeout } = exported;
  // Helm takes a bare name for that of a chart in a repository.
  const chart = /^\.{0,2}\//.test(folder) ? folder : `./${folder}`;
  const cluster =
    (options.context ?? '.') === '.' ? '' : ` --kube-context ${shellWord(options.context ?? '')}`;
  if (options.json === true) printJson(context, exported);
  else
    print(
      context,
      [
        `Wrote the chart of ${name} to ${folder}, with these images:`,
        ...Object.entries(images).map(([key, image]) => `  ${key}: ${image}`),
        `Commit it, or install it: helm upgrade --install ${name} ${shellWord(chart)} --namespace ${namespace}${cluster} --timeout ${timeout}`,
        ...(target.context === undefined ? [] : [TAKE_OVER]),
      ].join('\n'),
    );
  return 0;
}
