/** `holdfast doctor` reports what is missing on this machine or a cluster, and how to fix it. */
import { EXIT_FAILED } from '@holdfast/base';
import { platformOf, type Finding } from '@holdfast/client';
import type { FileLines } from './operations/production/file-lines.ts';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';
import { painter, type Paint } from './display/render-status.ts';

export interface DoctorOptions extends CommonOptions {
  readonly production?: boolean;
}

/** @returns 0 when `up`, or `deploy` on a cluster, has everything it needs, and 1 otherwise */
export async function doctor(options: DoctorOptions, context: CommandContext): Promise<number> {
  if (options.production === true) return production(options, context);
  const target = targetOf(options, context);
  const findings = await platformOf(target).diagnose(target);
  if (options.json === true) printJson(context, findings);
  else print(context, findings.map((finding) => renderFinding(finding, painter(context.stdout))).join('\n'));
  return findings.every((finding) => finding.ok) ? 0 : EXIT_FAILED;
}

async function production(options: CommonOptions, context: CommandContext): Promise<number> {
  const { productionReport } = await import('./lazy/production-report.ts');
  const target = targetOf(options, context);
  const { findings, add } = await productionReport(target);
  const file = ['holdfast.yaml', ...(target.values ?? [])].join(' or ');
  const intro =
    add.length === 0 ? [] : ['', `Add these lines to ${file}. They replace any with the same key.`];
  const checks = findings.map((finding) => renderFinding(finding, painter(context.stdout)));
  if (options.json === true) printJson(context, { findings, add });
  else print(context, [...checks, ...intro, ...add.map(renderLines)].join('\n'));
  return findings.every((finding) => finding.ok) ? 0 : EXIT_FAILED;
}

/** The lines have the indentation of their place, and the heading is a comment, so that both can be pasted. */
export function renderLines({ under, lines }: FileLines): string {
  const heading = under.length === 0 ? 'at the top level' : `under ${under.join('.')}`;
  return `\n# ${heading}\n${lines.replaceAll(/^/gm, '  '.repeat(under.length))}`;
}

function renderFinding({ check, ok, warning, found, remedy }: Finding, paint: Paint): string {
  const passed = warning === true ? paint('yellow', '!') : paint('green', '✔');
  const mark = ok ? passed : paint('red', '✘');
  const help = remedy === undefined ? '' : `\n    ${paint('bold', remedy)}`;
  return `${mark} ${check.padEnd(20)} ${found}${help}`;
}
