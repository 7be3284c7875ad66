/** `holdfast maintenance on` and `off`. */
import { connect, targetFlags } from '@holdfast/client';
import { switchMaintenance } from './operations/maintenance.ts';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';
import { durationOf } from './duration-option.ts';

export interface MaintenanceOptions extends CommonOptions {
  readonly timeout: string;
}

export async function maintenance(
  isOn: boolean,
  options: MaintenanceOptions,
  context: CommandContext,
): Promise<number> {
  const timeout = durationOf('--timeout', options.timeout);
  const target = targetOf(options, context);
  const status = await switchMaintenance(await connect(target), { isOn, timeout }, target);
  const link = status.maintenance && `${status.url?.replace(/\/$/, '') ?? ''}${status.maintenance.bypass}`;
  if (options.json === true) printJson(context, { maintenance: isOn, link: link ?? null });
  else if (link === undefined)
    print(context, 'Maintenance is off: users are served, and workers, jobs and scheduled events may run.');
  else
    print(
      context,
      [
        'Maintenance is on: users get the page, and no request, worker, job or scheduled event runs.',
        `To get past the page in a browser, open ${link}`,
        `To end it: holdfast maintenance off${targetFlags(options)}`,
      ].join('\n'),
    );
  return 0;
}
