/** `holdfast doctor` reports what is missing on this machine or a cluster, and how to fix it. */
import { EXIT_FAILED } from '../base/errors.ts';
import { diagnose } from '../client/connect.ts';
import type { Finding } from '../client/finding.ts';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';
import { painter, type Paint } from './display/render-status.ts';

/** @returns 0 when `up`, or `deploy` on a cluster, has everything it needs, and 1 otherwise */
export async function doctor(options: CommonOptions, context: CommandContext): Promise<number> {
  const findings = await diagnose(targetOf(options, context));
  if (options.json === true) printJson(context, findings);
  else print(context, findings.map((finding) => renderFinding(finding, painter(context.stdout))).join('\n'));
  return findings.every((finding) => finding.ok) ? 0 : EXIT_FAILED;
}

function renderFinding({ check, ok, warning, found, remedy }: Finding, paint: Paint): string {
  const passed = warning === true ? paint('yellow', '!') : paint('green', '✔');
  const mark = ok ? passed : paint('red', '✘');
  const help = remedy === undefined ? '' : `\n    ${paint('bold', remedy)}`;
  return `${mark} ${check.padEnd(20)} ${found}${help}`;
}
