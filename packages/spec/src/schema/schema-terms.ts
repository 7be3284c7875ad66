/**
 * Building blocks for the schema. Each has one `error` text that completes "expected ...", whichever of its rules
 * fails.
 */
import { Cron } from 'croner';
import { orUndefined } from '@holdfast/base';
import {
  CPU_PATTERN,
  DURATION_PATTERN,
  parseCpu,
  parseDuration,
  parsePercent,
  parseSize,
  PERCENT_PATTERN,
  SIZE_PATTERN,
} from '@holdfast/base/text';
import { portableSchedule, scheduleFault } from '../jobs/schedule-syntax.ts';
import * as z from 'zod';

/** Linux limits one environment variable to 128 KiB, including its name. */
const LONGEST_VARIABLE = 100_000;

/** A map with only these keys. `keys` lists the most important ones for error messages. */
export function group<Shape extends z.core.$ZodLooseShape>(
  keys: string,
  shape: Shape,
): z.ZodObject<Shape, z.core.$strict> {
  return z.strictObject(shape, { error: `a map with ${keys}` });
}

/** A string that matches `pattern`, has at most `longest` UTF-16 units, and can be put into an environment variable. */
export function text(error: string, rule: { pattern?: RegExp; longest?: number }): z.ZodString {
  const bounded = z
    .string({ error })
    .max(rule.longest ?? LONGEST_VARIABLE, { error })
    .refine((text) => !text.includes('\0'), { error });
  return rule.pattern === undefined ? bounded : bounded.regex(rule.pattern, { error });
}

/** The default size limit of a map. Kubernetes needs one to bound the cost of its validation rules. */
export const MAX_MAP_ENTRIES = 200;

/** A map with between `least` and `most` entries. */
export function mapOf<Value extends z.ZodType>(
  names: z.ZodString,
  values: Value,
  words: {
    readonly error: string;
    readonly least?: number;
    readonly most?: number;
    readonly tooFew?: string;
  },
): z.ZodRecord<z.ZodString, Value> {
  const { error, least = 0, most = MAX_MAP_ENTRIES, tooFew = error } = words;
  return z
    .record(names, values, { error })
    .refine((map) => Object.keys(map).length >= least, { error: tooFew })
    .refine((map) => Object.keys(map).length <= most, { error: `at most ${most} entries` })
    .meta({ ...(least === 0 ? {} : { minProperties: least }), maxProperties: most });
}

/** An integer within inclusive bounds. */
export function wholeNumber(least: number, most: number, of = ''): z.ZodInt {
  const error = `a whole number${of === '' ? '' : ` of ${of}`} from ${least} to ${most}`;
  return z.int({ error }).min(least, { error }).max(most, { error });
}

/** A duration that parses to ms. The bounds and the default use the file's notation. */
export function duration(least: string, most: string, initial: string): z.ZodPrefault<QuantitySchema> {
  return durationWithin(least, most, initial).prefault(initial);
}

/** Like `duration`, without a default. */
export function durationWithin(least: string, most: string, example: string): QuantitySchema {
  const rule = { pattern: DURATION_PATTERN, parse: parseDuration, least, most };
  return quantity(`a duration from ${least} to ${most} such as ${example}`, rule);
}

/** A size that parses to bytes. The bounds and the default use the file's notation. */
export function size(least: string, most: string, initial: string): z.ZodPrefault<QuantitySchema> {
  return sizeWithin(least, most, initial).prefault(initial);
}

/** Like `size`, without a default. */
export function sizeWithin(least: string, most: string, example: string): QuantitySchema {
  const rule = { pattern: SIZE_PATTERN, parse: parseSize, least, most };
  return quantity(`a size from ${least} to ${most} such as ${example}`, rule);
}

/** A CPU quantity that parses to millicores. */
export function cpuAmount(least: string, most: string): QuantitySchema {
  const rule = { pattern: CPU_PATTERN, parse: parseCpu, least, most };
  return quantity(`an amount of CPU from ${least} to ${most} such as 250m, or "1" with quotes`, rule);
}

/** A whole percentage that parses to a number. */
export function percent(example: string): QuantitySchema {
  const rule = { pattern: PERCENT_PATTERN, parse: parsePercent, least: '1%', most: '100%' };
  return quantity(`a percentage from 1% to 100% such as ${example}`, rule);
}

export type QuantitySchema = z.ZodPipe<z.ZodString, z.ZodTransform<number, string>>;

function quantity(
  error: string,
  rule: { pattern: RegExp; parse: (text: string) => number; least: string; most: string },
): QuantitySchema {
  const isWithin = (text: string): boolean =>
    rule.parse(text) >= rule.parse(rule.least) && rule.parse(text) <= rule.parse(rule.most);
  return z
    .string({ error })
    .regex(rule.pattern, { error })
    .refine(isWithin, { error })
    .transform((text) => rule.parse(text));
}

/** A name that is valid for a Kubernetes Service, which must start with a letter (an RFC 1035 label). */
export const label = text('a name of at most 40 lower-case letters, digits and -, beginning with a letter', {
  pattern: /^[a-z]([-a-z0-9]*[a-z0-9])?$/,
  longest: 40,
});

/** A POSIX shell variable name. */
export const variableName = text('a variable name: letters, digits and _', {
  pattern: /^[A-Za-z_][A-Za-z0-9_]*$/,
  longest: 250,
});

/** Kubernetes takes any printable ASCII but `=`, and programs have names such as `spring.profile` or `Logging:Level`. */
export const containerVariableName = text('a variable name: printable ASCII characters other than = and /', {
  pattern: /^[ -.0-<>-~]+$/,
  longest: 250,
});

/** Compose also allows underscores and capitals. */
export const hostNames = z
  .array(
    text('a host name such as db or mysql_db', { pattern: /^\w[\w.-]*$/, longest: 253 })
      .refine((name) => name !== 'localhost', { error: 'a name other than localhost' })
      .describe('One name.'),
    { error: 'a list such as [db]' },
  )
  .min(1, { error: 'at least one name' })
  .max(20, { error: 'at most 20 names' });

/** A name that is valid for most Kubernetes objects (an RFC 1123 subdomain). */
export function objectName(error: string): z.ZodString {
  return text(error, { pattern: /^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$/, longest: 253 });
}

export const imageName = text('the name of an image such as registry.example/shop/web:1.4.0', {
  pattern: /^[A-Za-z0-9][A-Za-z0-9._:/@-]*$/,
  longest: 500,
});

// A path without spaces or control characters, because it is sent in a request line.
export const httpPath = text('a path that begins with /', { pattern: /^\/[!-~]*$/, longest: 1000 });

export const headerName = text('the name of a request header', {
  pattern: /^[A-Za-z][A-Za-z0-9-]*$/,
  longest: 100,
});

/** A cookie or query parameter name that is safe to embed in HAProxy expressions. */
export function plainName(of: string): z.ZodString {
  return text(`the name of a ${of}: letters, digits, -, _ and .`, {
    pattern: /^[A-Za-z0-9._-]+$/,
    longest: 100,
  });
}

export const filePath = text('a path', { pattern: /./, longest: 4096 });

export const trueOrFalse = z.boolean({ error: 'true or false' });

/** A list of at most `most` entries. Kubernetes needs the limit to bound the cost of its validation rules. */
export function listOf<Item extends z.ZodType>(item: Item, example: string, most: number): z.ZodArray<Item> {
  return z
    .array(item, { error: `a list such as ${example}` })
    .max(most, { error: `at most ${most} entries` });
}

export const shellCommand = text('a shell command', { pattern: /\S/ });

/** A path in a container, without `.` and `..` segments. Kubernetes does not allow a colon in a mount path. */
export const absolutePath = text('an absolute path such as /var/lib/data, without .. or :', {
  pattern: /^(\/(\.?[^/.:\n]|\.\.[^/:\n])[^/:\n]*)+$/,
  longest: 500,
});

/** The key of a Kubernetes label, annotation or taint. */
export function qualifiedName(of: string): z.ZodString {
  return text(`the key of ${of}`, {
    pattern: /^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$/,
    longest: 317,
  });
}

export const annotations = mapOf(
  qualifiedName('an annotation'),
  text('a text, in quotes if it is a number or true', { longest: 10_000 }).describe(
    'The value of one annotation.',
  ),
  { error: 'a map from keys to texts' },
);

/** A map in Kubernetes' own format, which the API server validates when the pod is created. */
export function kubernetesMap(error: string): z.ZodRecord<z.ZodString, z.ZodUnknown> {
  return z.record(z.string(), z.unknown(), { error });
}

/** A five-field cron expression, or a name such as `@daily`, that matches at least one time. */
export function cronSchedule(
  error: string,
  isValid: (schedule: string) => boolean = isSchedule,
): z.ZodString {
  return schedule(error, /^(@[a-z]+|\S+([ \t]+\S+){4})$/, isValid);
}

/** Like `cronSchedule`, or `never`. Helm would read `off` as a boolean. */
export function cronScheduleOrNever(error: string): z.ZodString {
  return schedule(
    error,
    /^(never|@[a-z]+|\S+([ \t]+\S+){4})$/,
    (value) => value === 'never' || isSchedule(value),
  );
}

function schedule(error: string, pattern: RegExp, isValid: (schedule: string) => boolean): z.ZodString {
  return text(error, { pattern, longest: 100 }).refine((value) => !pattern.test(value) || isValid(value), {
    error: ({ input }) => `a cron schedule ${scheduleAdvice(String(input))}`,
  });
}

function scheduleAdvice(refused: string): string {
  const portable = portableSchedule(refused) ?? '';
  return (
    scheduleFault(refused) ??
    (isSchedule(portable) ? `written as "${portable}"` : 'whose day exists in its month')
  );
}

export function isSchedule(pattern: string): boolean {
  return orUndefined(() => new Cron(pattern, { utcOffset: 0 }).nextRun() !== null) ?? false;
}

export const namespaceName = text('a namespace: lower-case letters, digits and -', {
  pattern: /^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/,
  longest: 63,
});
