/**
 * Gives a file that may be invalid the types of the schema.
 *
 * Cross-field rules must also run on a file that the schema rejects, so that the user sees all mistakes at once. Zod
 * returns nothing for such a file. A draft keeps whatever has the right type, even if it breaks a bound or a pattern,
 * and replaces the rest with markers that still show that the key was written. Pure.
 */
import * as z from 'zod';
import { isMap } from '@holdfast/base';
import { appFileSchema, type AppSpec, type ServiceSpec } from '../schema/app-schema.ts';

/** Replaces a scalar of the wrong type, or a choice that does not exist. The schema reports it. */
export const INVALID = Symbol('invalid');

/**
 * Any key may be missing. `null` stands for a key without a value, and for a map or a list of the wrong type.
 * Maps have no prototype, so a service may be called `constructor`.
 */
export type Draft<Value> = unknown extends Value
  ? unknown
  : Value extends readonly (infer Item)[]
    ? readonly Draft<Item>[] | null
    : Value extends object
      ? { readonly [Key in keyof Value]?: Draft<Exclude<Value[Key], undefined>> } | null
      : Value | null | typeof INVALID;

export type AppDraft = NonNullable<Draft<AppSpec>>;
export type ServiceDraft = NonNullable<Draft<ServiceSpec>>;

export function draftOf(data: unknown): AppDraft {
  return conform(data, appFileSchema) ?? {};
}

/** Returns each service with its name. One that is not a map counts as empty. */
export function servicesOf({ services }: AppDraft): (readonly [name: string, service: ServiceDraft])[] {
  return Object.entries(services ?? {}).map(([name, service]) => [name, service ?? {}]);
}

function conform(value: unknown, wrapped: z.core.$ZodType): unknown {
  if (value === undefined || value === null) return value;
  const schema = inputOf(wrapped);
  if (schema instanceof z.ZodObject) {
    const shape = new Map<string, z.core.$ZodType>(Object.entries(schema.shape));
    return conformMap(value, (key) => shape.get(key));
  }
  if (schema instanceof z.ZodRecord) return conformMap(value, () => schema.valueType);
  if (schema instanceof z.ZodArray)
    return Array.isArray(value) ? value.map((item) => conform(item, schema.element)) : null;
  return hasScalarType(value, schema) ? value : INVALID;
}

/** Drops the keys that have no schema. */
function conformMap(value: unknown, schemaOf: (key: string) => z.core.$ZodType | undefined): unknown {
  if (!isMap(value)) return null;
  const entries = Object.entries(value).flatMap(([key, child]) => {
    const schema = schemaOf(key);
    return schema === undefined ? [] : [[key, conform(child, schema)] as const];
  });
  return Object.setPrototypeOf(Object.fromEntries(entries), null);
}

function hasScalarType(value: unknown, schema: z.core.$ZodType): boolean {
  if (schema instanceof z.ZodUnion) return schema.options.some((option) => hasScalarType(value, option));
  if (schema instanceof z.ZodEnum) return schema.options.some((choice) => choice === value);
  if (schema instanceof z.ZodString) return typeof value === 'string';
  if (schema instanceof z.ZodNumber) return typeof value === 'number';
  if (schema instanceof z.ZodBoolean) return typeof value === 'boolean';
  return schema instanceof z.ZodUnknown;
}

/** Returns the schema of what the user writes, without its default and its conversion of units. */
function inputOf(schema: z.core.$ZodType): z.core.$ZodType {
  if (schema instanceof z.ZodPipe) return inputOf(schema.in);
  if (schema instanceof z.ZodOptional || schema instanceof z.ZodDefault || schema instanceof z.ZodPrefault)
    return inputOf(schema.unwrap());
  return schema;
}
