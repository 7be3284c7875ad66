/** Shortens the output of a program that has failed. Pure. */

/** The lines that are kept of the start, and of the end. */
const KEPT_LINES = 9;
/** The longest line, in characters. A whole excerpt then fits into a condition's message. */
const LINE_LENGTH = 200;
/** A stack frame of Node.js, Java, .NET, Ruby or PHP. Python prints its error last anyway. */
const FRAME = /^\s+(at|from) \S|^#\d+ |:\d+:in [`']/;

/** Keeps the first lines and the last, because programs print their error at either end. Stack frames are left out first. */
export function excerpt(output: string): string {
  const all = output.trim().split('\n');
  if (all.length <= 2 * KEPT_LINES + 1 && output.length <= 2 * KEPT_LINES * LINE_LENGTH)
    return all.join('\n');
  const isFrame = (at: number): boolean => FRAME.test(all[at] ?? '');
  const telling = [...all.keys()].filter((at) => ![at - 2, at - 1, at, at + 1].every(isFrame));
  const kept = telling.filter((_, index) => index < KEPT_LINES || index >= telling.length - KEPT_LINES);
  return kept
    .flatMap((at, index) => {
      const line = all[at] ?? '';
      const hidden = at - (kept[index - 1] ?? -1) - 1;
      const shown = line.length > LINE_LENGTH ? `${line.slice(0, LINE_LENGTH)}…` : line;
      return hidden === 0 ? [shown] : [`… ${hidden} more`, shown];
    })
    .join('\n');
}
