/** Formats problems as text, with long output folded. Pure. */
import { counted, firstLine } from '@holdfast/base/text';
import type { InstanceStatus } from '../../platform/status.ts';
import type { Problem, Symptom } from './order-problems.ts';

/** How many lines the first problem keeps, and how many any other text does. */
const LINES = { first: 24, other: 3 } as const;

/** Keeps the first lines, the last one, where many programs print their error, and every line that recommends a command. */
export function folded(text: string, most: number = LINES.other): string {
  const lines = text.trimEnd().split('\n');
  const rest = lines.slice(most);
  const kept = rest.filter((line, at) => at === rest.length - 1 || /\b(holdfast|kubectl) [a-z]/.test(line));
  const hidden = rest.length - kept.length;
  if (hidden < 2) return lines.join('\n');
  return [...lines.slice(0, most), `… ${hidden} more lines, which --json shows`, ...kept].join('\n');
}

export function headline({ part, reason }: Symptom): string {
  return `${part}: ${firstLine(reason)}`;
}

/** @param index the problem's place in the list */
export function causeText({ part, reason }: Symptom, index: number): string {
  return `${part}: ${folded(reason, index === 0 ? LINES.first : LINES.other)}`;
}

/** Returns a problem, with its effect and one line for each symptom indented below it. */
export function problemText(problem: Problem, index: number, mostSymptoms = Infinity): string {
  const { effect, advice, symptoms } = problem;
  const more = symptoms.length - mostSymptoms;
  return [
    ...causeText(problem, index).split('\n'),
    ...[effect, advice].filter((line) => line !== undefined),
    ...symptoms.slice(0, mostSymptoms).map((symptom) => `↳ ${headline(symptom)}`),
    ...(more > 0 ? [`↳ and ${counted(more, 'more symptom')}`] : []),
  ]
    .map((line, at) => `${at === 0 ? '  ' : '    '}${line}`)
    .join('\n');
}

/** Returns the state to show. An instance that has ended without a problem was told to stop. */
export function instanceState({ state, problem }: InstanceStatus): string {
  return state === 'dead' && problem === undefined ? 'stopped' : state;
}

/** Describes a state that has come without a reason. */
export function stateText(state: string): string {
  return state === 'unready' ? 'it does not pass its readiness check' : `it is ${state}`;
}
