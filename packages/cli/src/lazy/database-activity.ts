export { queriesOf, topOf } from '@holdfast/client/database';
export { lockWaitsOf } from '../operations/database/lock-waits.ts';
export { changedQueries } from '@holdfast/sql-proxy/statistics';
