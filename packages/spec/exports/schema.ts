/** The schema of holdfast.yaml for the CRD and the reference, and its building blocks for other file formats. */
export { appJsonSchema } from '../src/schema/json-schema.ts';
export {
  duration,
  group,
  headerName,
  httpPath,
  mapOf,
  text,
  variableName,
  wholeNumber,
  type QuantitySchema,
} from '../src/schema/schema-terms.ts';
export { build, COMPONENT_NAMES, RESERVED_VARIABLES } from '../src/schema/service-schema.ts';
export { routeKey } from '../src/schema/router-schema.ts';
export { smoke } from '../src/schema/smoke-schema.ts';
export { secretKey, secretName } from '../src/schema/value-source.ts';
export { parseWithSchema } from '../src/parse-with-schema.ts';
export type { ValidationFinding } from '../src/validation/finding.ts';
