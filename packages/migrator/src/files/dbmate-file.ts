/**
 * Extracts the parts of a dbmate file that are applied: the text between each `-- migrate:up` and the following `--
 * migrate:down`. Like dbmate (pkg/dbmate/migration.go), it finds these directives line by line, without parsing the
 * SQL. Pure.
 */

export interface UpSections {
  /** The up sections, padded with empty lines so that their line numbers match the file. */
  readonly text: string;
  /** The problems that were found. */
  readonly problems: readonly { readonly line: number; readonly message: string }[];
  /** The file has `-- migrate:up transaction:false`, so dbmate would run it without a transaction. */
  readonly withoutTransaction: boolean;
}

interface Directive {
  readonly kind: 'up' | 'down';
  readonly start: number;
  /** The rest of the directive's line. */
  readonly rest: string;
}

const marks = /^--\s*(?:migrate|dbmate):(up|down)(?:[^\S\n]+(\S.*))?[^\S\n]*$/gm;
/** `-- dbmate transaction:false`, above or below a directive, has the same effect. */
const directive = /^\s*--\s*dbmate(?::\s*|\s+)(?!up\b|down\b)(.*)$/gm;
const option = /^transaction\s*[:=]\s*(true|false)$/i;

/** Returns whether this is a dbmate file. */
export function hasUpDirective(text: string): boolean {
  return directivesOf(text).some(({ kind }) => kind === 'up');
}

function directivesOf(text: string): Directive[] {
  return [...text.matchAll(marks)].map((match) => ({
    kind: match[1] === 'up' ? 'up' : 'down',
    start: match.index,
    rest: (match[2] ?? '').replace(/\s*(?:--|\/\/|\/\*).*$/, ''),
  }));
}

/** Parses a file with LF line endings. */
export function readUpSections(text: string): UpSections {
  const all = directivesOf(text);
  const first = all.find(({ kind }) => kind === 'up')?.start ?? text.length;
  const found = all.filter(({ start }) => start >= first);
  const pieces = found.map(({ kind, start }, index) => {
    const piece = text.slice(start, found[index + 1]?.start);
    return kind === 'up' ? piece : emptied(piece);
  });
  // The text ends with the last up section, so the down section after it may be edited.
  const end = found.findLastIndex(({ kind }) => kind === 'up') + 1;
  const before = text.slice(0, first);
  return {
    text: [emptied(before), ...pieces.slice(0, end)].join(''),
    problems: [
      ...problemsBefore(before),
      ...found.flatMap((mark, index) => {
        const message = problemOf(mark, found[index - 1]);
        return message === undefined ? [] : [{ line: lineAt(text, mark.start), message }];
      }),
    ],
    withoutTransaction: isWithoutTransaction(text, found),
  };
}

function problemOf({ kind, rest }: Directive, before: Directive | undefined): string | undefined {
  if (kind === 'down')
    return before?.kind === 'up' ? undefined : '-- migrate:down has no -- migrate:up of its own';
  return rest === '' || option.test(rest) ? undefined : `-- migrate:up has no option "${rest}"`;
}

function isWithoutTransaction(text: string, found: readonly Directive[]): boolean {
  const said = [...text.matchAll(directive)].map(([, rest = '']) => rest.trim());
  const options = [...found.filter(({ kind }) => kind === 'up').map(({ rest }) => rest), ...said];
  return options.some((rest) => option.exec(rest)?.[1]?.toLowerCase() === 'false');
}

/** Keeps only the newlines of a text. */
function emptied(text: string): string {
  return text.replaceAll(/[^\n]/g, '');
}

/** Checks the text before the first section. */
function problemsBefore(before: string): UpSections['problems'] {
  const [down] = directivesOf(before);
  if (down)
    return [{ line: lineAt(before, down.start), message: '-- migrate:down comes before -- migrate:up' }];
  const early = before.split('\n').findIndex((line) => !/^\s*(?:--.*)?$/.test(line));
  const message = 'only comments may come before -- migrate:up';
  return early === -1 ? [] : [{ line: early + 1, message }];
}

function lineAt(text: string, position: number): number {
  return text.slice(0, position).split('\n').length;
}
