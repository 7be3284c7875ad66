/** What the primary's agent asks of each server's copy of the data, its own included. No question contains SQL. */
import * as z from 'zod';
import { messageOf, OperationError } from '@holdfast/base';
import { errorNumber } from '@holdfast/mariadb';
import type { Checksum } from '@holdfast/mariadb/compare';
import type { Lineage } from './lineage.ts';
import type { Marks } from './table-marks.ts';

export const COMPARE_PATH = '/compare';

const table = z.object({
  schema: z.string(),
  name: z.string(),
  kind: z.enum(['table', 'versioned', 'sequence']),
  engine: z.string(),
  /** Its key in `Marks`. */
  file: z.string(),
});
const key = z.array(z.string()).readonly().optional();
/** The server first applies the primary's writes up to this GTID. On Galera it is empty, and the server applies all writes. */
const position = z.string().regex(/^(?:\d+-\d+-\d+)?$/);

export const questionSchema = z.discriminatedUnion('ask', [
  z.object({ ask: z.literal('survey') }),
  z.object({ ask: z.literal('remember'), lineage: z.record(z.string(), z.string()) }),
  z.object({ ask: z.literal('definitions'), position }),
  z.object({ ask: z.literal('table'), position, table }),
  /** Opens a snapshot, which the next question for rows can read. */
  z.object({ ask: z.literal('snapshot'), position }),
  z.object({
    ask: z.literal('rows'),
    position,
    table,
    /** The digest of the table's definition, by which the server keeps its description. */
    definition: z.string(),
    range: z.object({ after: key, until: key }),
    inSnapshot: z.boolean().optional(),
  }),
]);

export type Question = z.infer<typeof questionSchema>;
export type FiledTable = z.infer<typeof table>;

/** How a member's last repair has ended. */
export interface RepairOutcome {
  readonly id: string;
  /** The folder with its former data. */
  readonly kept?: string;
  readonly problem?: string;
}

interface Answers {
  readonly survey: {
    readonly marks: Marks;
    readonly lineage: Lineage;
    readonly repair?: RepairOutcome | undefined;
  };
  readonly remember: null;
  /** The digest of each object, by a name such as `shop.orders` or `trigger shop.audit`. */
  readonly definitions: readonly (readonly [name: string, digest: string])[];
  /** Both are absent if the server lacks the table. */
  readonly table: { readonly mark?: string | undefined; readonly definition?: string };
  readonly snapshot: null;
  readonly rows: Checksum;
}

export type AnswerTo<Asked extends Question> = Answers[Asked['ask']];

/** @throws an error that has MariaDB's `errno` if the server has refused a statement */
export type Ask = <Asked extends Question>(question: Asked) => Promise<AnswerTo<Asked>>;

/** Returns the body of the response. */
export function replyText(answer: Promise<unknown>): Promise<string> {
  return answer.then(
    (value) => JSON.stringify({ value }),
    (error: unknown) => JSON.stringify({ failure: messageOf(error), errno: errorNumber(error) }),
  );
}

export function parseReply<Asked extends Question>(text: string): AnswerTo<Asked> {
  const { value, failure, errno } = JSON.parse(text) as {
    value: AnswerTo<Asked>;
    failure?: string;
    errno?: number;
  };
  if (failure !== undefined) throw Object.assign(new OperationError(failure), { errno });
  return value;
}

/** Returns the name by which the status refers to a table. */
export function nameOf({ schema, name }: Pick<FiledTable, 'schema' | 'name'>): string {
  return `${schema}.${name}`;
}
