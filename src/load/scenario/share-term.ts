/** The schema of a percentage in a target. Unlike in `holdfast.yaml` it may have a fraction, as in 99.9%. */
import * as z from 'zod';
import type { QuantitySchema } from '../../app/schema/schema-terms.ts';

const PATTERN = /^[0-9]{1,3}(\.[0-9]{1,3})?%$/;

/** Accepts `least` to 100, and parses to a number. */
export function share(least: number, example: string): QuantitySchema {
  const error = `a percentage from ${least}% to 100% with at most three decimals, such as ${example}`;
  const isRight = (text: string): boolean =>
    PATTERN.test(text) && Number.parseFloat(text) >= least && Number.parseFloat(text) <= 100;
  return z
    .string({ error })
    .refine(isRight, { error })
    .transform((text) => Number.parseFloat(text));
}
