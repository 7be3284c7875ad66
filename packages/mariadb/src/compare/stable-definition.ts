/** Normalizes the output of SHOW CREATE TABLE by removing what the server changes by itself. Pure. */

/** The start of system-time partitioning, which defaults to the table's creation time. */
const starts = /(\n PARTITION BY SYSTEM_TIME INTERVAL .*?) STARTS TIMESTAMP'[^']*'/;
/** With AUTO the server adds partitions. Their count or list ends the definition. */
const added =
  /(\n PARTITION BY SYSTEM_TIME .* AUTO\n(?:SUBPARTITION.*\n)*)(?:PARTITIONS \d+|\(PARTITION [^]*\))$/;

/** The table options follow the last closing parenthesis at the start of a line. */
export function stableDefinition(definition: string): string {
  const options = definition.lastIndexOf('\n)') + 1;
  const lasting = definition
    .slice(options)
    .replace(/ AUTO_INCREMENT=\d+/, '')
    .replace(starts, '$1')
    .replace(added, '$1');
  return definition.slice(0, options) + lasting;
}
