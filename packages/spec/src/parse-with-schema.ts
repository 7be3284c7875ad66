/** Parses another YAML format, such as a load scenario, and reports its problems as those of `holdfast.yaml` are. Pure. */
import * as z from 'zod';
import { parseFile } from './parse-file.ts';
import { keysIn } from './schema/json-schema.ts';
import type { ValidationFinding } from './validation/finding.ts';
import { schemaFindings } from './validation/schema-findings.ts';

export interface FileFormat<Content, Value> {
  /** It is made of the building blocks in `schema-terms.ts`, whose errors complete "expected ...". */
  readonly schema: z.ZodType<Content>;
  /** Returns the keys that the map at `path` allows, where the schema does not list them. */
  knownKeys(path: readonly string[]): readonly string[] | undefined;
  /** Whether the value at `path` must not be shown. */
  mayBeSecret(path: readonly string[], data: unknown): boolean;
  /** The rules whose findings are reported together with the schema's. */
  checkData(data: unknown): ValidationFinding[];
  convert(content: Content): Value;
  /** The rules that need the converted value. */
  checkValue(value: Value): ValidationFinding[];
}

/** @throws FileError with every problem, in the order of the file */
export function parseWithSchema<Content, Value>(
  text: string,
  fileName: string,
  format: FileFormat<Content, Value>,
): Value {
  return parseFile(text, fileName, (data) => {
    const result = format.schema.safeParse(data);
    const findings = [
      ...schemaFindings(result.error?.issues ?? [], data, {
        knownKeys: (path) =>
          format.knownKeys(path) ??
          keysIn(z.toJSONSchema(format.schema, { target: 'draft-07', io: 'input' }), path),
        mayBeSecret: (path) => format.mayBeSecret(path, data),
      }),
      ...format.checkData(data),
    ];
    if (!result.success || findings.length > 0) return { findings };
    const value = format.convert(result.data);
    return { value, findings: format.checkValue(value) };
  });
}
