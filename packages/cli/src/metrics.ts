/** `holdfast metrics` prints every component's metrics, or the configuration with which Prometheus scrapes them. */
import { UserError } from '@holdfast/base';
import { toYaml } from '@holdfast/base/yaml';
import { connect } from '@holdfast/client';
import { requireContextForNamespace } from './cluster-flags.ts';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';

export interface MetricsOptions extends CommonOptions {
  readonly scrapeConfig?: boolean;
}

export async function metrics(options: MetricsOptions, context: CommandContext): Promise<number> {
  requireContextForNamespace(options);
  const client = await connect(targetOf(options, context));
  if (options.scrapeConfig === true) {
    const name = (await client.status())?.name;
    if (name === undefined) throw new UserError('the application is still starting; try again in a moment');
    const { address, tokenFile } = await client.serveMetrics();
    const job = {
      job_name: `holdfast-${name}`,
      authorization: { credentials_file: tokenFile },
      static_configs: [{ targets: [address] }],
    };
    if (options.json === true) printJson(context, { scrape_configs: [job] });
    else context.stdout.write(toYaml({ scrape_configs: [job] }));
    return 0;
  }
  const report = await client.metrics();
  if (options.json === true) printJson(context, report);
  else {
    context.stdout.write(report.text);
    for (const sentence of report.missing) print(context, `warning: no metrics from ${sentence}`, 'stderr');
  }
  return 0;
}
