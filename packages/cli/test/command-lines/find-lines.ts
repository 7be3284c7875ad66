/** Finds the `holdfast …` command lines in source code, Markdown and charts. */
import { transformSync } from 'esbuild';

/** A text that a user reads as one piece: a message, a paragraph, a table's row or a code block. */
export interface Passage {
  readonly text: string;
  /** What the user has read on the way to it, such as its headings. */
  readonly lead: string;
}

/** Stands for a value that is known only at run time. */
export const VALUE = '…';

/** After these, `holdfast` is the name of a Helm release, a file or an image. */
const START = /(?<![\w./=:@$-]|\bhelm [a-z]+ (?:--install )?)holdfast (?=[a-z-])/g;
/** One shell word. Punctuation and shell operators end the line, as does a full stop before a space. */
const WORD =
  /(?:(?<![^ =])(?:"[^"\n]*"|'[^'\n]*')|\{\{.*?\}\}|[.,:](?=[\w/.])|(?<= )\.|[^\s"'`.,:;()|<>&#\\])+/y;

export interface CommandLine {
  /** The words after `holdfast`. */
  readonly words: readonly string[];
  /** In a message, the sentence may go on after the command without any mark. */
  readonly isDelimited: boolean;
}

export function commandLinesIn(passage: string): CommandLine[] {
  const text = passage.replaceAll(/ *\\\n */g, ' ');
  return [...text.matchAll(START)].map(({ index, 0: start }) => {
    const words: string[] = [];
    WORD.lastIndex = index + start.length;
    for (let word = WORD.exec(text); word !== null; word = WORD.exec(text)) {
      words.push(word[0]);
      if (text[WORD.lastIndex] !== ' ') break;
      WORD.lastIndex += 1;
    }
    const before = text.slice(0, index);
    return {
      words,
      isDelimited: /(`|\$ )$/.test(before) || (before.startsWith('```sh') && before.endsWith('\n')),
    };
  });
}

export function passagesOf(file: string, text: string): Passage[] {
  if (file.endsWith('.md')) return ofMarkdown(text);
  const texts = /\.tsx?$/.test(file) ? literalsOf(text, file.endsWith('x') ? 'tsx' : 'ts') : text.split('\n');
  return texts.map((text) => ({ text, lead: '' }));
}

function ofMarkdown(page: string): Passage[] {
  let headings: string[] = [];
  const passages: Passage[] = [];
  let paragraph = '';
  for (const [block] of page.matchAll(/^ *```[^]*?^ *```$|^.+(?:\n(?! *```).+)*/gm)) {
    const level = /^#+(?= )/.exec(block)?.[0].length;
    if (level !== undefined)
      headings = [...Array.from({ length: level - 1 }, (_, n) => headings[n] ?? ''), block];
    const isCode = /^ *```/.test(block);
    const isListing = /^(\||- |\d+\. )/.test(block);
    // Code, tables and lists belong to the paragraph before them, and a table's rows to its header.
    if (!isCode && !isListing) paragraph = block;
    const parts = isCode ? [block.trimStart()] : block.split(/\n(?=\||- |\d+\. )/);
    const lead = [...headings, paragraph, block.startsWith('|') ? parts[0] : ''].join('\n');
    passages.push(...parts.map((part) => ({ text: isCode ? part : part.replaceAll(/\s+/g, ' '), lead })));
  }
  return passages;
}

/** A string, the start of a template, a brace, or a regular expression, which may contain any of the others. */
const TOKEN =
  /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[`{}]|(?<=[(,=:[!&|?{;>]|return|^)\/(?:\\.|\[(?:\\.|[^\]\\])*\]|[^/\\\n])+\//g;
const TEMPLATE_TEXT = /((?:\\[^]|\$(?!\{)|[^`\\$])*)(`|\$\{)/y;

/** Returns the texts of the string and template literals. esbuild drops the comments, and joins `'a' + 'b'`. */
function literalsOf(source: string, loader: 'ts' | 'tsx'): string[] {
  const options = { loader, minifySyntax: true, minifyWhitespace: true, charset: 'utf8' } as const;
  const { code } = transformSync(source, options);
  const literals: string[] = [];
  const unescaped = (text: string): string =>
    text.replaceAll(/\\([^])/g, (_, c: string) => (c === 'n' ? '\n' : c));
  let at = 0;
  const next = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = at;
    const match = pattern.exec(code);
    at = pattern.lastIndex;
    return match;
  };
  const readBlock = (): void => {
    for (let token = next(TOKEN)?.[0]; token !== undefined && token !== '}'; token = next(TOKEN)?.[0])
      if (token === '{') readBlock();
      else if (token === '`') literals.push(readTemplate());
      else if (!token.startsWith('/')) literals.push(unescaped(token.slice(1, -1)));
  };
  const readTemplate = (): string => {
    const [, text = '', end] = next(TEMPLATE_TEXT) ?? [];
    if (end !== '${') return unescaped(text);
    const first = literals.length;
    readBlock();
    // A placeholder may add flags, as in `${isAll ? ' --all' : ''}`.
    const flags = literals.slice(first).filter((inner) => /^ ?--[a-z]/.test(inner));
    return unescaped(text) + (flags[0] ?? VALUE) + readTemplate();
  };
  readBlock();
  if (at !== 0) throw new Error(`a brace or a quote was misread near ${code.slice(at - 80, at)}`);
  return literals;
}
