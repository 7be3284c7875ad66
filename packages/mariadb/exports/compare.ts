/** Checksums of rows and definitions of objects, for comparing two copies of the data. */
export {
  checksumOf,
  COMPARING_SESSION,
  firstRange,
  isSameChecksum,
  rangesOf,
  type Checksum,
} from '../src/compare/checksums.ts';
export {
  comparedTable,
  isNumber,
  withPeriod,
  type Column,
  type ComparedTable,
  type ListedTable,
} from '../src/compare/compared-table.ts';
export { describeRange, type KeyRange } from '../src/compare/key-range.ts';
export { objectQueries } from '../src/compare/object-queries.ts';
export {
  columnOf,
  describeTable,
  differingObjects,
  listTables,
  objectDefinitions,
  readColumns,
  tableDefinition,
  type Queryable,
} from '../src/compare/read-objects.ts';
export {
  whyServerDependent,
  type Cause,
  type Circumstances,
  type ServerDependence,
} from '../src/compare/server-dependent.ts';
export { stableDefinition } from '../src/compare/stable-definition.ts';
