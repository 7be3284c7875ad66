/** `holdfast rollout status`, `promote` and `abort`. */
import { EXIT_FAILED, withTargetFlags } from '@holdfast/base';
import { connect, targetFlags } from '@holdfast/client';
import { canariesOf, canaryOperation, type ServiceRollout } from '@holdfast/client/operations';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { slowerStatements } from './display/database-causes.ts';
import { print, printJson } from './display/output.ts';

export interface PromoteOptions extends CommonOptions {
  readonly all?: boolean;
}

const isAborted = ({ state }: ServiceRollout): boolean => state === 'aborted';

/** @returns 1 if a canary was aborted */
export async function rolloutStatus(
  service: string | undefined,
  options: CommonOptions,
  context: CommandContext,
): Promise<number> {
  const target = targetOf(options, context);
  const canaries = await canariesOf(await connect(target), service);
  show(canaries, options, context);
  for (const aborted of options.json === true ? [] : canaries.filter(isAborted))
    for (const line of await slowerStatements(aborted.service, target)) print(context, line);
  return canaries.some(isAborted) ? EXIT_FAILED : 0;
}

/** @returns 1 if the controller has decided otherwise in the meantime */
export async function steer(
  action: Parameters<typeof canaryOperation>[0],
  service: string | undefined,
  options: CommonOptions,
  context: CommandContext,
): Promise<number> {
  const target = targetOf(options, context);
  const canaries = await canaryOperation(action, service).run(await connect(target), target);
  show(canaries, options, context);
  return canaries.some(isAborted) === (action === 'abort') ? 0 : EXIT_FAILED;
}

function show(canaries: readonly ServiceRollout[], options: CommonOptions, context: CommandContext): void {
  if (options.json === true) printJson(context, canaries);
  else
    print(
      context,
      withTargetFlags(
        canaries.flatMap(linesOf).join('\n') || 'No canary is in progress.',
        targetFlags(options),
      ),
    );
}

function linesOf({ service, message, steps, preview, stable, canary }: ServiceRollout): string[] {
  if (preview === undefined) return [`${service}: ${message}`];
  return [
    `${service}: ${message}`,
    `  steps    ${[...steps, 100].join(', ')} %`,
    `  old      ${figures(stable)}`,
    `  new      ${figures(canary)}`,
    `  preview  ${preview}`,
  ];
}

function figures({ instances, requests, errors, p50, p95, p99 }: ServiceRollout['stable']): string {
  const latency = p50 === undefined ? '' : `, p50 ${p50} ms, p95 ${p95} ms, p99 ${p99} ms`;
  return `${errors} of ${requests} requests failed${latency} (${instances.join(', ') || 'no instance'})`;
}
