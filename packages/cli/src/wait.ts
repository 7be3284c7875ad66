/**
 * `holdfast wait` waits until an App is ready at its current generation. A Helm hook Job runs it too, so it needs
 * permission to get that one App only.
 */
import { OperationError } from '@holdfast/base';
import { waitForApp } from '@holdfast/kubernetes/deploy';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';
import { durationOf } from './duration-option.ts';

export interface WaitOptions extends CommonOptions {
  /** The name of the App. The default is the one that the file names. */
  readonly appResource?: string;
  /** A duration such as `10m`. The default is as long as the App's spec allows. */
  readonly timeout?: string;
  readonly untilInitialData?: boolean;
}

/** @returns 0 when the App is ready @throws OperationError when it stalls or is not ready in time */
export async function wait(options: WaitOptions, context: CommandContext): Promise<number> {
  const { appResource, timeout, untilInitialData } = options;
  const limits = timeout === undefined ? [] : [AbortSignal.timeout(durationOf('--timeout', timeout))];
  const quit = AbortSignal.any([...limits, context.interrupted]);
  const {
    name,
    reason,
    lacksData = false,
  } = await waitForApp(targetOf(options, context), appResource, {
    quit,
    hasOwnLimit: timeout === undefined,
    untilInitialData,
    onChange: (text) => print(context, text),
  });
  if (reason !== undefined)
    throw new OperationError(
      context.interrupted.aborted
        ? `interrupted while waiting for ${name}: ${reason}`
        : `${name} is not ready within ${timeout ?? 'the time that its file allows'}: ${reason}`,
    );
  if (options.json === true) printJson(context, { name, ready: !lacksData });
  else print(context, lacksData ? `${name} waits for database.initialData` : `${name} is ready`);
  return 0;
}
