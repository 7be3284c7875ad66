/** Parses and validates YAML files, and reports every problem with its position. Pure. */
import { isMap, valueAt } from '@holdfast/base';
import { FileError, formatPath, type FileProblem } from './file-error.ts';
import type { ValidationFinding } from './validation/finding.ts';
import { readYaml, type YamlText } from './yaml-text.ts';

/** The result of validating raw data. `value` is present only if there are no findings. */
export interface Validated<Value> {
  readonly value?: Value;
  readonly findings: readonly ValidationFinding[];
}

/** A file's text, and its name for messages. */
export interface NamedText {
  readonly name: string;
  readonly text: string;
}

/**
 * `fileName` is used only in messages.
 * @throws FileError with every problem, in the order of the file
 */
export function parseFile<Value>(
  text: string,
  fileName: string,
  validate: (data: unknown) => Validated<Value>,
): Value {
  return parseFiles([{ name: fileName, text }], validate);
}

/**
 * Merges each file over those before it, and validates the result. A problem is reported in the last file that has its key.
 * @throws FileError with every problem, in the order of the files
 */
export function parseFiles<Value>(
  files: readonly NamedText[],
  validate: (data: unknown) => Validated<Value>,
): Value {
  const layers = files.map(({ name, text }) => ({ file: name, yaml: readYaml(text) }));
  const sorted = (problems: readonly FileProblem[]): FileProblem[] =>
    [...new Set(files.map(({ name }) => name))].flatMap((name) =>
      inOrder(problems.filter(({ file }) => file === name)),
    );
  const textProblems = layers.flatMap(({ file, yaml }) =>
    yaml.problems.map((problem) => ({ file, path: '', ...problem })),
  );
  if (layers.some(({ yaml }) => yaml.data === undefined)) throw new FileError(sorted(textProblems));

  // An empty values file changes nothing.
  const data = layers
    .map(({ yaml }) => yaml.data)
    .reduce((base, over) => (over === null ? base : mergeValues(base, over)));
  const { value, findings } = validate(data);
  const problems = [...textProblems, ...findings.map((finding) => locate(finding, layers))];
  if (value === undefined || problems.length > 0) throw new FileError(sorted(problems));
  return value;
}

/** Merges as Helm does: maps by key, null removes a key, and anything else replaces what was there. */
export function mergeValues(base: unknown, over: unknown): unknown {
  if (!isMap(over)) return over;
  const changed = Object.entries(over).map(
    ([key, value]) => [key, mergeValues(valueAt(base, key), value)] as const,
  );
  const all = Object.entries({ ...(isMap(base) ? base : {}), ...Object.fromEntries(changed) });
  return Object.fromEntries(all.filter(([key]) => over[key] !== null));
}

interface Layer {
  readonly file: string;
  readonly yaml: YamlText;
}

function locate({ path, part, ...said }: ValidationFinding, layers: readonly Layer[]): FileProblem {
  const depth = ({ yaml }: Layer): number =>
    path.findLastIndex((_, end) => valueAt(yaml.data, ...path.slice(0, end + 1)) !== undefined);
  const { file, yaml } = layers.reduce((best, layer) =>
    depth(layer) >= Math.max(0, depth(best)) || !isMap(layer.yaml.data ?? {}) ? layer : best,
  );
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
