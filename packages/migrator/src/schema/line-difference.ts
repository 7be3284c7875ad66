/**
 * A line diff of two texts, computed from their longest common subsequence (Wagner and Fischer, The String-to-String
 * Correction Problem, 1974). Pure.
 */

/**
 * Longer texts are shown as all old lines and then all new ones, because the table's size is the product of their
 * lengths.
 */
const mostLines = 2_000;

/**
 * Prefixes removed lines with `- ` and added lines with `+ `. Unchanged lines appear only within `context` of a change.
 */
export function lineDifference(before: string, after: string, context = 1): string[] {
  const old = before.split('\n');
  const now = after.split('\n');
  const lines = old.length > mostLines || now.length > mostLines ? replaced(old, now) : edited(old, now);
  return lines.filter((line, index) => {
    const near = lines.slice(Math.max(0, index - context), index + context + 1);
    return !line.startsWith('  ') || near.some((other) => !other.startsWith('  '));
  });
}

function replaced(old: readonly string[], now: readonly string[]): string[] {
  return [...old.map((line) => `- ${line}`), ...now.map((line) => `+ ${line}`)];
}

function edited(old: readonly string[], now: readonly string[]): string[] {
  const common = commonLengths(old, now);
  const cell = (i: number, j: number): number => common[i]?.[j] ?? 0;
  const lines: string[] = [];
  let i = 0;
  let j = 0;
  while (i < old.length && j < now.length) {
    if (old[i] === now[j]) {
      lines.push(`  ${old[i++] ?? ''}`);
      j += 1;
    } else if (cell(i + 1, j) >= cell(i, j + 1)) lines.push(`- ${old[i++] ?? ''}`);
    else lines.push(`+ ${now[j++] ?? ''}`);
  }
  return [...lines, ...replaced(old.slice(i), now.slice(j))];
}

/** Cell (i, j) is the length of the longest common subsequence of `old` from i and `now` from j. */
function commonLengths(old: readonly string[], now: readonly string[]): number[][] {
  const rows: number[][] = Array.from({ length: old.length + 1 }, () => []);
  for (let i = old.length - 1; i >= 0; i -= 1) {
    const [row = [], next = []] = rows.slice(i, i + 2);
    for (let j = now.length - 1; j >= 0; j -= 1)
      row[j] = old[i] === now[j] ? (next[j + 1] ?? 0) + 1 : Math.max(next[j] ?? 0, row[j + 1] ?? 0);
  }
  return rows;
}
