/** Parses and validates a YAML file, and reports every problem with its position. Pure. */
import { FileError, formatPath, type FileProblem } from './file-error.ts';
import type { ValidationFinding } from './validation/finding.ts';
import { readYaml, type YamlText } from './yaml-text.ts';

/** The result of validating raw data. `value` is present only if there are no findings. */
export interface Validated<Value> {
  readonly value?: Value;
  readonly findings: readonly ValidationFinding[];
}

/**
 * `fileName` is used only in messages.
 * @throws FileError with every problem, in the order of the file
 */
export function parseFile<Value>(
  text: string,
  fileName: string,
  judge: (data: unknown) => Validated<Value>,
): Value {
  const yaml = readYaml(text);
  const textProblems = yaml.problems.map((problem) => ({ file: fileName, path: '', ...problem }));
  if (yaml.data === undefined) throw new FileError(inOrder(textProblems));

  const { value, findings } = judge(yaml.data);
  const problems = [...textProblems, ...findings.map((finding) => locate(finding, yaml, fileName))];
  if (value === undefined || problems.length > 0) throw new FileError(inOrder(problems));
  return value;
}

function locate(finding: ValidationFinding, yaml: YamlText, file: string): FileProblem {
  const { path, part, ...said } = finding;
  return { file, ...yaml.place(path, part), path: formatPath(path), ...said };
}

/**
 * Sorts problems by position. Of several at one position the last is kept, because cross-field findings are more
 * specific.
 */
function inOrder(problems: readonly FileProblem[]): FileProblem[] {
  const places = problems.map(
    (problem) => [`${problem.line}:${problem.column} ${problem.path}`, problem] as const,
  );
  return [...new Map(places).values()].toSorted((a, b) => a.line - b.line || a.column - b.column);
}
