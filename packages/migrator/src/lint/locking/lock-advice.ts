/** The advice for a costly table change. It depends on which part is costly, and not on how costly it is. Pure. */

import { contractDirective } from '../advice.ts';

export interface CostlyParts {
  /**
   * The parts that are costly by themselves, such as `MODIFY code BIGINT`, or the whole statement if it has no parts.
   */
  readonly parts: readonly string[];
  /** Separate statements that have the same result at a lower cost, if there are any. */
  readonly apart?: readonly string[];
  /** The table's definition, as the server prints it. */
  readonly definition: string;
}

const quietHour = 'run it when there are no writes';

const byPart: readonly (readonly [RegExp, string])[] = [
  [
    /\bFOREIGN\s+KEY\b/i,
    'put SET foreign_key_checks = 0 before it: then the server copies nothing, and checks no existing row, so look for rows without a match first',
  ],
  [
    /\bCHECK\s*\(/i,
    'for a CHECK the server copies the table: triggers BEFORE INSERT and BEFORE UPDATE can enforce the same rule and are created instantly',
  ],
  [/\b(?:FULLTEXT|SPATIAL)\b/i, `writes block while the server builds such an index: ${quietHour}`],
  [/\b(?:STORED|PERSISTENT)\b/i, 'make the column VIRTUAL, which is instant; it can have an index too'],
  [/^(?:OPTIMIZE|FORCE|ENGINE)\b/i, `it only rebuilds the table unchanged: remove it, or ${quietHour}`],
  [
    /^(?:MODIFY|CHANGE)\b/i,
    `add a column of the new type beside it, fill that with a backfill, and drop the old one in a file ${contractDirective}`,
  ],
];
const column =
  /^(?:ADD|DROP)\s+(?:COLUMN\b|(?!(?:CONSTRAINT|FULLTEXT|INDEX|KEY|PARTITION|PERIOD|PRIMARY|SPATIAL|SYSTEM|UNIQUE)\b))/i;
const index =
  /^(?:ADD\s+(?:UNIQUE\s+)?(?:INDEX|KEY|UNIQUE)|CREATE\s+(?:OR\s+REPLACE\s+)?(?:UNIQUE\s+)?INDEX)\b/i;

export function lockAdvice({ parts, apart, definition }: CostlyParts): string {
  if (apart) return `as separate statements these avoid that cost: ${apart.join('; ')}`;
  const [part = ''] = parts;
  const advice = byPart.find(([pattern]) => pattern.test(part))?.[1] ?? adviceFor(part, definition);
  return `${advice}; or allow it where the table is small`;
}

function adviceFor(part: string, definition: string): string {
  if (index.test(part)) return quietHour;
  if (!column.test(part))
    return `create a table of the new form beside the old one and fill it, or ${quietHour}`;
  const obstacle = obstacleIn(definition);
  if (/^DROP/i.test(part)) return `${obstacle}: leave the column where it is, or ${quietHour}`;
  return `${obstacle}: put the column into a table of its own with the same key, or ${quietHour}`;
}

/** Explains why a column cannot be changed instantly in this table, as far as its definition shows. */
function obstacleIn(definition: string): string {
  if (/^ {2}FULLTEXT KEY /m.test(definition)) return 'a table with a FULLTEXT index has to be copied for it';
  const isGenerated = / GENERATED ALWAYS AS .* VIRTUAL/.test(definition);
  return isGenerated
    ? 'a table with an index on a virtual column has to be copied for it'
    : 'this table has to be copied for it';
}
