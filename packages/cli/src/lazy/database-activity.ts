export { lockWaitsOf, queriesOf, topOf } from '@holdfast/client/database';
export { changedQueries } from '@holdfast/mariadb/activity';
