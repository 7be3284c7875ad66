/**
 * The queries for the objects of a schema that are not tables. Each takes the schema's name, and each row is one object: `object` names
 * it, and the other columns define it. Migration journals store a hash of these columns, in this order.
 */

interface ObjectQueries {
  readonly database: string;
  readonly views: string;
  readonly triggers: string;
  readonly routines: readonly string[];
  readonly events: string;
}

const VIEW_QUERY = `SELECT CONCAT('view ', TABLE_NAME) AS object, VIEW_DEFINITION, CHECK_OPTION, DEFINER, SECURITY_TYPE,
     ALGORITHM, CHARACTER_SET_CLIENT, COLLATION_CONNECTION FROM information_schema.VIEWS WHERE TABLE_SCHEMA = ?`;

const TRIGGER_QUERY = `SELECT CONCAT('trigger ', TRIGGER_NAME) AS object, EVENT_MANIPULATION, EVENT_OBJECT_TABLE, ACTION_ORDER,
     ACTION_STATEMENT, ACTION_TIMING, SQL_MODE, DEFINER, CHARACTER_SET_CLIENT, COLLATION_CONNECTION,
     DATABASE_COLLATION FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = ?`;

const ROUTINE_QUERIES = [
  `SELECT CONCAT(LOWER(ROUTINE_TYPE), ' ', ROUTINE_NAME) AS object, DTD_IDENTIFIER, ROUTINE_DEFINITION,
     IS_DETERMINISTIC, SQL_DATA_ACCESS, SECURITY_TYPE, SQL_MODE, ROUTINE_COMMENT, DEFINER, CHARACTER_SET_CLIENT,
     COLLATION_CONNECTION, DATABASE_COLLATION FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = ?`,
  `SELECT CONCAT('parameter ', ORDINAL_POSITION, ' of ', LOWER(ROUTINE_TYPE), ' ', SPECIFIC_NAME) AS object,
     PARAMETER_MODE, PARAMETER_NAME, DTD_IDENTIFIER FROM information_schema.PARAMETERS WHERE SPECIFIC_SCHEMA = ?`,
] as const;

const DATABASE_QUERY = `SELECT 'database' AS object, DEFAULT_CHARACTER_SET_NAME, DEFAULT_COLLATION_NAME
     FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = ?`;

/** Events that the server drops when they expire are left out. */
function eventQuery(moreColumns: string): string {
  return `SELECT CONCAT('event ', EVENT_NAME) AS object, DEFINER, TIME_ZONE, EVENT_DEFINITION, EVENT_TYPE, INTERVAL_VALUE,
     INTERVAL_FIELD, SQL_MODE, ${moreColumns}, ON_COMPLETION, EVENT_COMMENT, CHARACTER_SET_CLIENT, COLLATION_CONNECTION,
     DATABASE_COLLATION FROM information_schema.EVENTS
   WHERE EVENT_SCHEMA = ? AND (ON_COMPLETION = 'PRESERVE' OR (EVENT_TYPE <> 'ONE TIME' AND ENDS IS NULL))`;
}

/** @param eventColumns the columns of an event that count besides its definition */
export function objectQueries(eventColumns: string): ObjectQueries {
  return {
    database: DATABASE_QUERY,
    views: VIEW_QUERY,
    triggers: TRIGGER_QUERY,
    routines: ROUTINE_QUERIES,
    events: eventQuery(eventColumns),
  };
}
