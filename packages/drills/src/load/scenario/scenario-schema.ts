/** The schema of a scenario file. As in the schema of `holdfast.yaml`, every `error` completes "expected ...". */
import * as z from 'zod';
import {
  duration,
  group,
  headerName,
  httpPath,
  mapOf,
  text,
  variableName,
  wholeNumber,
  type QuantitySchema,
} from '@holdfast/spec/schema';
import { MOST_USERS } from './scenario.ts';

const PERCENTAGE = /^[0-9]{1,3}(\.[0-9]{1,3})?%$/;

const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE'];
const MOST_REQUESTS = 100;
const LONGEST_TEXT = 100_000;

const headers = mapOf(headerName, text('text of one line', { pattern: /^[^\r\n]*$/, longest: 8000 }), {
  error: 'a map from a header to its value',
}).prefault({});

const KEEP =
  'the keys that lead to a value in JSON, such as user.id, or a map with exactly one of field, meta, header, cookie';
const nameOf = (what: string): z.ZodOptional<z.ZodString> =>
  text(`the name of ${what}`, { pattern: /./, longest: 200 }).optional();
export const keepPlaces = {
  field: nameOf('a form field'),
  meta: nameOf('a meta tag'),
  header: headerName.optional(),
  cookie: nameOf('a cookie'),
};
const keepSource = z.union(
  [
    text(KEEP, { pattern: /./ }),
    group('one of field, meta, header, cookie', keepPlaces).refine(
      (source) => Object.keys(source).length === 1,
      { error: KEEP },
    ),
  ],
  { error: KEEP },
);

const ONE_BODY = { error: 'either body or form, not both', path: ['form'] };
const hasOneBody = ({ body, form }: { body?: unknown; form?: unknown }): boolean =>
  body === undefined || form === undefined;

const requestKeys = {
  method: z.enum(METHODS, { error: METHODS.join(', ') }).optional(),
  path: httpPath,
  headers,
  body: text('text', { longest: LONGEST_TEXT }).optional(),
  form: mapOf(
    text('the name of a form field', { pattern: /./, longest: 200 }),
    text('text; put a number in quotes', { longest: LONGEST_TEXT }),
    { error: 'a map from a field to its value' },
  ).optional(),
  status: wholeNumber(200, 599).optional(),
  keep: mapOf(variableName, keepSource, {
    error: 'a map from a name to where its value is in the response',
  }).prefault({}),
};

const request = group('path and more', requestKeys).refine(hasOneBody, ONE_BODY);
const step = group('path and more', {
  ...requestKeys,
  name: text('a name', { pattern: /./, longest: 100 }).optional(),
  weight: wholeNumber(1, 1_000_000).default(1),
}).refine(hasOneBody, ONE_BODY);

function listOf<Item extends z.ZodType>(item: Item, of: string): z.ZodArray<Item> {
  const error = `a list of at most ${MOST_REQUESTS} ${of}`;
  return z.array(item, { error }).max(MOST_REQUESTS, { error });
}

const statements = listOf(
  text('an SQL statement', { pattern: /\S/, longest: LONGEST_TEXT }),
  'SQL statements',
).prefault([]);

const users = group('count, think and more', {
  count: wholeNumber(1, MOST_USERS).default(100_000),
  think: duration('10ms', '1h', '5s'),
  data: mapOf(variableName, text('text', { longest: 10_000 }), {
    error: 'a map from a name to a text',
  }).prefault({}),
  choices: mapOf(
    variableName,
    listOf(text('text', { longest: 10_000 }), 'texts').min(1, { error: 'at least one text' }),
    {
      error: 'a map from a name to a list of texts',
    },
  ).prefault({}),
  add: statements,
  remove: statements,
});

export const scenarioSchema = group('steps and more', {
  target: group('within, share and errors', {
    within: duration('1ms', '60s', '200ms'),
    share: share(1, '99.9%').prefault('99%'),
    errors: share(0, '0.1%').prefault('1%'),
  }).prefault({}),
  users: users.prefault({}),
  headers,
  start: listOf(request, 'requests').prefault([]),
  steps: listOf(step, 'steps').min(1, { error: 'at least one step' }),
  end: listOf(request, 'requests').prefault([]),
});

export type ScenarioFile = z.output<typeof scenarioSchema>;

/** Parses a percentage from `least` to 100. Unlike in `holdfast.yaml` it may have a fraction, as in 99.9%. */
function share(least: number, example: string): QuantitySchema {
  const error = `a percentage from ${least}% to 100% with at most three decimals, such as ${example}`;
  const isRight = (text: string): boolean =>
    PERCENTAGE.test(text) && Number.parseFloat(text) >= least && Number.parseFloat(text) <= 100;
  return z
    .string({ error })
    .refine(isRight, { error })
    .transform((text) => Number.parseFloat(text));
}
