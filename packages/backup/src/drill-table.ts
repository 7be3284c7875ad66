import { DRILL_SCHEMA } from '@holdfast/mariadb/accounts';

/** The table that `drill restore` writes. */
export const DRILL_TABLE = `${DRILL_SCHEMA}.restored`;

/** The table that `drill divergence` writes, and the change that it hides in one row. */
export const DIVERGING = { table: `${DRILL_SCHEMA}.diverging`, rows: 1_000, key: 617 } as const;
export const SECRET_CHANGE = `UPDATE ${DIVERGING.table} SET balance = balance + 0.01 WHERE id = ${DIVERGING.key}`;
