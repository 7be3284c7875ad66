/**
 * The corpus of schema changes that measures the detection of breaking changes. It has a schema, the queries of an
 * application's old version, and changes with their verdicts. README.md describes the format.
 */

import { readdirSync, readFileSync } from 'node:fs';
import { parse } from 'yaml';
import * as z from 'zod';

const parameter = z
  .partialRecord(
    z.enum(['int', 'bigint', 'decimal', 'varchar', 'text', 'json', 'date', 'datetime', 'null']),
    z.union([z.string(), z.number()]),
  )
  .refine((value) => Object.keys(value).length === 1, 'a parameter has one type and one value');

const query = z.strictObject({
  sql: z.string(),
  params: z.array(parameter),
  /** A query in the same transaction that shows what a write has done. */
  check: z.string().optional(),
});

/**
 * How the old version is affected: the query fails, it causes a warning, a read returns different rows, or a write has
 * a different effect.
 */
const how = z.enum(['error', 'warning', 'rows', 'effect']);

const change = z
  .strictObject({
    title: z.string(),
    verdict: z.enum(['breaking', 'safe']),
    area: z.enum([
      'charset',
      'column',
      'constraint',
      'data',
      'default',
      'enum',
      'generated',
      'index',
      'partition',
      'routine',
      'table',
      'trigger',
      'type',
      'view',
    ]),
    phase: z.enum(['expand', 'backfill', 'contract']).optional(),
    /** SQL that runs first, in addition to schema.sql. */
    schema: z.string().optional(),
    migration: z.string(),
    /** Queries that the old version sends in this case only. */
    queries: z.record(z.string(), query).optional(),
    /** Queries of queries.yaml that it does not send in this case. */
    replaces: z.array(z.string()).optional(),
    /** The old version is broken after this many statements, and works again once all have run. */
    between: z.number().int().positive().optional(),
    /** Every query that the change affects, and how. */
    breaks: z.record(z.string(), how).optional(),
    /**
     * For breakage that the recorded values do not show: queries with other values, which work before the change and
     * not after.
     */
    proof: z.array(query.extend({ how })).optional(),
    /** Queries whose rows differ, and why that is harmless. */
    tolerated: z.record(z.string(), z.string()).optional(),
    /** Queries that are slower. */
    slower: z.array(z.string()).optional(),
    why: z.string(),
  })
  .refine(
    ({ verdict, breaks, proof }) =>
      (verdict === 'breaking') === (breaks !== undefined || proof !== undefined),
    'a breaking change, and no other, has queries that break, or a proof',
  );

export type CorpusQuery = z.infer<typeof query>;
export type CorpusChange = z.infer<typeof change>;
export type How = z.infer<typeof how>;

export interface Corpus {
  /** SQL, with DELIMITER. */
  readonly schema: string;
  readonly queries: Readonly<Record<string, CorpusQuery>>;
  /** The changes by file name. */
  readonly changes: ReadonlyMap<string, CorpusChange>;
}

/** Reads the corpus. Throws if a file is malformed. */
export function readCorpus(): Corpus {
  const changes = new Map<string, CorpusChange>();
  for (const file of readdirSync(new URL('changes/', import.meta.url)).toSorted()) {
    changes.set(file.replace(/\.yaml$/, ''), readYaml(`changes/${file}`, change));
  }
  return {
    schema: read('schema.sql'),
    queries: readYaml('queries.yaml', z.record(z.string(), query)),
    changes,
  };
}

/** Returns the queries that the old version sends in the case of `change`. */
export function queriesOf({ queries }: Corpus, change: CorpusChange): Record<string, CorpusQuery> {
  const left = Object.entries(queries).filter(([name]) => change.replaces?.includes(name) !== true);
  return { ...Object.fromEntries(left), ...change.queries };
}

/** Converts a parameter to the value that a client would send. */
export function parameterValue(parameter: CorpusQuery['params'][number]): string | number | null {
  const [[type, value] = ['null', '']] = Object.entries(parameter);
  return type === 'null' ? null : value;
}

function readYaml<T>(path: string, schema: z.ZodType<T>): T {
  const result = schema.safeParse(parse(read(path)));
  if (result.success) return result.data;
  throw new Error(`${path}: ${z.prettifyError(result.error)}`);
}

function read(path: string): string {
  return readFileSync(new URL(path, import.meta.url), 'utf8');
}
