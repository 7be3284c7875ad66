import { grantedDatabase, importSchemas } from '@holdfast/mariadb/accounts';

/** Completes a sentence about something that an account on an external server lacks the privileges for. */
export function stagingAdvice(database: string): string {
  const grants = Object.values(importSchemas(database)).map(
    (schema) => `\n  GRANT ALL ON ${grantedDatabase(schema)} TO <account>;`,
  );
  return `needs two more schemas, which this account may not create. Have the server's administrator run:${grants.join('')}`;
}
