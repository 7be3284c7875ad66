/** Formats findings for the terminal and as GitHub annotations. Pure. */

import { counted } from '@holdfast/base/text';
import type { LintFinding } from './finding.ts';
import type { LintReport } from './lint-migrations.ts';
import { describeUntried } from './unchecked.ts';

/** Returns the lines for the terminal. */
export function describeReport({ findings, unchecked, statements, untried }: LintReport): string[] {
  const errors = findings.filter(({ severity }) => severity === 'error').length;
  const lines = findings.flatMap((finding) => [
    `${finding.file}:${finding.line}: ${finding.severity} ${finding.rule}: ${finding.message}`,
    `    ${finding.statement}`,
    ...finding.uses.map((use) => `    - ${describeUse(use)}`),
    finding.allowed === undefined ? `    instead: ${finding.rewrite}` : `    allowed: ${finding.allowed}`,
  ]);
  const open = unchecked.length === 0 ? [] : ['not checked:', ...unchecked.map((text) => `    ${text}`)];
  const summary = `${counted(statements, 'statement')}: ${counted(errors, 'error')}, ${counted(findings.length - errors, 'warning')}`;
  const missing =
    untried.length === 0
      ? []
      : [
          `${counted(untried.length, 'recorded statement')} could not be tried, and may break: add rows or values to the recording that make them work, or remove statements that are no longer sent`,
        ];
  return [...lines, ...open, summary, ...missing];
}

function describeUse({ statement, seen, what, until }: LintFinding['uses'][number]): string {
  const by = seen === undefined ? '' : ` (sent by ${seen.join(', ')})`;
  return `${statement}${by}: ${what}${until === undefined ? '' : ` (until ${until} has run)`}`;
}

/**
 * Returns GitHub workflow commands: one for each finding, one for each recorded statement that could not be tried, and
 * one for everything else that was not checked. `folder` is the migrations' path in the repository. See
 * https://docs.github.com/actions/reference/workflow-commands-for-github-actions.
 */
export function githubAnnotations(folder: string, { findings, unchecked, untried }: LintReport): string[] {
  const missing = untried.map(describeUntried);
  const rest = unchecked.filter((text) => !missing.includes(text));
  const open = [
    ...missing.map((text) => `::warning title=not checked::${escaped(text)}`),
    ...(rest.length === 0 ? [] : [`::notice title=not checked::${escaped(rest.join('\n'))}`]),
  ];
  const found = findings.map((finding) => {
    const { severity, rule, message, uses, rewrite, allowed } = finding;
    const text = [
      message,
      ...uses.map(describeUse),
      allowed === undefined ? `instead: ${rewrite}` : `allowed: ${allowed}`,
    ];
    const file = pathOf(folder, finding.file);
    return `::${severity} file=${file},line=${finding.line},title=${property(rule)}::${escaped(text.join('\n'))}`;
  });
  return [...found, ...open];
}

/** Returns annotations for invalid files, which prevent linting altogether. See `InvalidMigrations`. */
export function problemAnnotations(folder: string, problems: readonly string[]): string[] {
  return problems.map((problem) => {
    const {
      file,
      line = '1',
      text = '',
    } = /^(?<file>[^:\n]+?\.sql)(?::(?<line>\d+))?:? (?<text>[^(][^]*)$/i.exec(problem)?.groups ?? {};
    return file === undefined
      ? `::error title=migrations::${escaped(problem)}`
      : `::error file=${pathOf(folder, file)},line=${line},title=migrations::${escaped(text)}`;
  });
}

function pathOf(folder: string, file: string): string {
  return property(`${folder.replace(/\/$/, '')}/${file}`);
}

function escaped(text: string): string {
  return text.replaceAll('%', '%25').replaceAll('\r', '%0D').replaceAll('\n', '%0A');
}

function property(text: string): string {
  return escaped(text).replaceAll(':', '%3A').replaceAll(',', '%2C');
}
