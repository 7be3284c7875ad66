/**
 * Detects other tools' down-migration directives. Holdfast runs a file as a whole, so the down section would undo the
 * first part and delete its rows. Pure.
 */

/** The line that starts a down section in each tool, according to its documentation. */
const undoing: readonly (readonly [tool: string, line: RegExp])[] = [
  ['dbmate', /^--\s*(?:migrate|dbmate):down\b/],
  ['goose', /^--\s*\+goose\s+down\b/i],
  ['sql-migrate', /^--\s*\+migrate\s+down\b/i],
  ['rambler', /^--\s*rambler\s+down\b/],
  ['MyBatis Migrations', /^--\s*\/\/\s*@undo\b/i],
  ['Play', /^(?:#|--)[\s-]*!Downs\b/],
  ['node-pg-migrate', /^--\s*down\s+migration\s*$/i],
];

/** Matches any comment line that could be one of those. */
const candidates = /^(?:--|#)[^\n]*(?:down|undo)[^\n]*/gim;

/** Finds the first line that starts a down section, in text with LF line endings. Most files have none. */
export function findDownSection(
  text: string,
): { readonly line: number; readonly message: string } | undefined {
  for (const { 0: comment, index } of text.matchAll(candidates)) {
    const tool = undoing.find(([, line]) => line.test(comment))?.[0];
    if (tool === undefined) continue;
    return {
      line: text.slice(0, index).split('\n').length,
      message: `this starts a down migration for ${tool}, which Holdfast would run too: remove it`,
    };
  }
  return undefined;
}
