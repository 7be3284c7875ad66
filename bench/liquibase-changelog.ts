/** Converts plain SQL files into one Liquibase changelog. Pure. */

/** @param history the contents by file name, in order; `DELIMITER` lines work as in the mariadb client */
export function liquibaseChangelog(history: ReadonlyMap<string, string>): string {
  const changes = [...history].flatMap(([file, text]) => changesOf(file, text));
  return `--liquibase formatted sql\n${changes.join('')}`;
}

/** Returns one changeset for each section with the same delimiter. */
function changesOf(file: string, text: string): string[] {
  const changes: string[] = [];
  let delimiter = ';';
  for (const part of text.split(/^(?=DELIMITER .*$)/m)) {
    const [, given] = /^DELIMITER (.*)\n/.exec(part) ?? [];
    delimiter = given ?? delimiter;
    const sql = given === undefined ? part : part.slice(part.indexOf('\n') + 1);
    if (sql.trim() === '') continue;
    changes.push(`\n--changeset bench:${file}-${changes.length + 1} endDelimiter:${delimiter}\n${sql}`);
  }
  return changes;
}
