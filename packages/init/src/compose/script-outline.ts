/** Reads from a large or compressed SQL script only the statements that show its databases and logins. */
import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { createGunzip, createZstdDecompress } from 'node:zlib';

const TELLING = /^[ \t]*(USE\s|CREATE\s+(DATABASE|SCHEMA|TABLE|USER)|INSERT\s+INTO\s+\S+).*/gim;
/** A line of rows can have many megabytes, and only its start matters. */
const LONGEST_LINE = 300;

/** Returns undefined if it cannot be read. */
export async function readOutline(path: string): Promise<string | undefined> {
  if (!/\.sql(\.gz|\.zst)?$/.test(path)) return undefined;
  const lines: string[] = [];
  const keep = (text: string): void => {
    for (const [line, start = ''] of text.matchAll(TELLING)) {
      const kept = /^INSERT/i.test(start) ? start : line.slice(0, LONGEST_LINE);
      if (kept !== lines.at(-1)) lines.push(kept);
    }
  };
  const collect = async (chunks: AsyncIterable<Buffer>): Promise<void> => {
    let rest = '';
    for await (const chunk of chunks) {
      const text = rest + chunk.toString();
      const end = text.lastIndexOf('\n') + 1;
      keep(text.slice(0, end));
      rest = text.slice(end, end + LONGEST_LINE);
    }
    keep(rest);
  };
  const file = createReadStream(path);
  const done = path.endsWith('.sql')
    ? pipeline(file, collect)
    : pipeline(file, path.endsWith('.gz') ? createGunzip() : createZstdDecompress(), collect);
  return done.then(
    () => lines.join('\n'),
    () => undefined,
  );
}
