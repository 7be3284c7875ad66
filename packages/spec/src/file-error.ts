/** The error for an invalid file, which lists every problem with its position. */
import { UserError } from '@holdfast/base';

export interface FileProblem {
  /** The path as it is printed, which may be relative. */
  readonly file: string;
  /** The line, counted from 1. */
  readonly line: number;
  /** The column, counted from 1 in UTF-16 units. */
  readonly column: number;
  /** The dotted key path, or empty for the whole file. */
  readonly path: string;
  readonly message: string;
  /** A description of what would be valid. */
  readonly expected: string;
  /** The valid name that is closest to the wrong one. */
  readonly nearest?: string;
}

/** An invalid file. The message has one `file:line:column` line per problem, which editors turn into links. */
export class FileError extends UserError {
  /** At least one problem, in the order of the file. */
  readonly problems: readonly FileProblem[];

  constructor(problems: readonly FileProblem[]) {
    super(problems.map(formatProblem).join('\n'));
    this.problems = problems;
  }
}

/** Formats a problem, as in `holdfast.yaml:7:5  services.login.instances.mni: unknown key; did you mean "min"?`. */
export function formatProblem(problem: FileProblem): string {
  const subject = problem.path === '' ? '' : `${problem.path}: `;
  return `${problem.file}:${problem.line}:${problem.column}  ${subject}${problem.message}`;
}

/** Joins keys with dots, and quotes any key that could be misread or could disturb a terminal. */
export function formatPath(path: readonly string[]): string {
  return path.map((key) => (/^[\w/~-]+$/.test(key) ? key : JSON.stringify(key))).join('.');
}
