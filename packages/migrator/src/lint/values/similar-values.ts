/** Generates ordinary values that resemble the recorded ones but do not collide with existing rows. Pure. */

import type { Parameter } from '../recording.ts';

/** Returns variants that each replace one value. */
export function similarParameters(parameters: readonly Parameter[]): (readonly Parameter[])[] {
  return parameters.flatMap((parameter, at) =>
    similarValues(parameter).map((value) => parameters.with(at, { ...parameter, value })),
  );
}

/** These offsets go beyond the synthetic rows' numbers, and the first also fits small types. */
const otherNumbers = [11, 1_001];

function similarValues({ type, value }: Parameter): (string | number)[] {
  if (value === null) return [];
  switch (type) {
    case 'int':
    case 'bigint':
    case 'decimal':
    case 'double':
      return otherNumbers.map((more) => Number(value) + more);
    case 'date':
      return ['2020-01-21'];
    case 'datetime':
      return ['2020-01-21 03:14:08'];
    case 'json':
    case 'time':
      return [];
    case 'varchar':
    case 'text':
    case 'blob':
    case 'unknown':
      return [otherEnd(String(value))];
  }
}

/** Changes only the last character, so that the result is still a valid word, number or UUID. */
function otherEnd(text: string): string {
  const last = text.at(-1);
  if (last === undefined) return 'x';
  return text.slice(0, -1) + (/\d/.test(last) ? String((Number(last) + 8) % 10) : last === 'y' ? 'z' : 'y');
}
