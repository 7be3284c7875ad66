/** The schema of holdfast.yaml, from which the CRD, the chart and the reference are generated. */
export { appJsonSchema, keysIn } from '../src/schema/json-schema.ts';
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
export { smoke } from '../src/schema/smoke-schema.ts';
export { secretKey, secretName } from '../src/schema/value-source.ts';
