/** The result of comparing a database's servers, as `status` and `database verify` report it. Field names are released. */
import * as z from 'zod';

const text = (description: string): z.ZodString => z.string().describe(description);
const integer = (description: string): z.ZodInt => z.int().describe(description);
const list = <Item extends z.ZodType>(item: Item): z.ZodReadonly<z.ZodArray<Item>> =>
  z.array(item).readonly();

export const differenceSchema = z
  .object({
    server: text('The server that differs from the primary.'),
    table: text('The table, or the view, routine, trigger or event, as schema.name.'),
    kind: z.enum(['rows', 'definition']).describe('rows or definition.'),
    range: text('The keys of the differing rows. It is absent for a table without a key.').exactOptional(),
  })
  .describe('One difference between a server and the primary.');

export const skippedSchema = z
  .object({ table: text('The table, as schema.name.'), reason: text('Why its rows were not compared.') })
  .describe('A table whose rows were not compared.');

export const repairedSchema = z
  .object({
    server: text('The server that was re-cloned from the primary.'),
    kept: text('The folder on that server with the data that it had before.'),
    at: integer('When it happened, in ms since the epoch.'),
  })
  .describe('The last repair of one server.');

export const progressSchema = z
  .object({
    reason: z
      .enum(['schema-change', 'first', 'schedule', 'request'])
      .describe('schema-change, first, schedule or request.'),
    done: integer('How many tables are compared.'),
    total: integer('How many tables are to be compared.'),
    table: text('The table that is being compared.').exactOptional(),
    rows: integer('How many of its rows are compared.').exactOptional(),
  })
  .describe('The comparison that is running.');

export const comparisonStatusSchema = z
  .object({
    state: z
      .enum(['equal', 'comparing', 'differs', 'repairing', 'failed'])
      .describe('equal, comparing, differs, repairing or failed.'),
    comparedAt: integer('When all tables were last compared, in ms since the epoch.').exactOptional(),
    progress: progressSchema.exactOptional(),
    unverified: list(text('A server with tables that have yet to be compared.')).exactOptional(),
    differences: list(differenceSchema),
    repairing: text('The server that is being re-cloned.').exactOptional(),
    repaired: list(repairedSchema).exactOptional(),
    skipped: list(skippedSchema).exactOptional(),
    problem: text('Why the last comparison or repair did not finish.').exactOptional(),
  })
  .describe('With several servers: whether they have the same definitions and rows.');

/**
 * `differences` is empty unless the state is `differs` or `repairing`. `repairing` means that the servers are being
 * brought in line without further help, and `differs` that somebody has to ask for that.
 */
export type ComparisonStatus = z.infer<typeof comparisonStatusSchema>;
export type Difference = z.infer<typeof differenceSchema>;
export type SkippedTable = z.infer<typeof skippedSchema>;
export type ComparisonProgress = z.infer<typeof progressSchema>;
