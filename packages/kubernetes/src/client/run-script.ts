/**
 * Runs a shell script in a container, and makes sure that all of its output has arrived. If a command exits before a slow client has
 * read everything, Kubernetes may drop the rest and still report success (kubernetes/kubernetes#124571). So the script ends both
 * streams with a mark that has its exit code.
 */
import { randomBytes } from 'node:crypto';
import { Writable } from 'node:stream';
import type { ExecStreams } from '@holdfast/kube';

export type ExecScript = (script: string, streams: ExecStreams) => Promise<number | undefined>;

/** The mark begins with a character that text does not have, so that a line of text is never held back. */
const SEPARATOR = '\x1e';
const CODE_DIGITS = 3;

/**
 * @param script must not exit or replace its shell, except on a terminal, which gets no mark
 * @param linger keeps the shell alive until the client has closed the connection; without it a loss is only noticed
 * @returns the exit code, or undefined if the output is incomplete
 */
export async function runScript(
  exec: ExecScript,
  { script, linger = ':' }: { readonly script: string; readonly linger?: string },
  streams: ExecStreams,
): Promise<number | undefined> {
  if (streams.terminal !== undefined) return exec(script, streams);
  const id = randomBytes(12).toString('hex');
  const codes = [] as number[];
  const over = new AbortController();
  const onMark = (code: number): void => {
    if (codes.push(code) === 2) over.abort();
  };
  const mark = `printf '\\036${id}%0${CODE_DIGITS}d' $code`;
  await exec(`${script}\ncode=$?; ${mark}; ${mark} >&2; ${linger}`, {
    ...streams,
    stdout: upToMark(streams.stdout, SEPARATOR + id, onMark),
    stderr: upToMark(streams.stderr, SEPARATOR + id, onMark),
    signal: AbortSignal.any([over.signal, streams.signal ?? over.signal]),
  });
  return over.signal.aborted ? codes[0] : undefined;
}

/** Passes on what comes before the mark. A failed write is reported to the writer. */
function upToMark(output: Writable, mark: string, onMark: (code: number) => void): Writable {
  const length = mark.length + CODE_DIGITS;
  let held: Buffer | undefined = Buffer.alloc(0);
  const write = (chunk: Buffer, _: unknown, done: (error?: Error | null) => void): void => {
    if (held === undefined) return done();
    const bytes = Buffer.concat([held, chunk]);
    const at = bytes.indexOf(mark);
    const isMarked = at >= 0 && bytes.length >= at + length;
    const from = at >= 0 ? at : bytes.indexOf(SEPARATOR, -mark.length);
    const end = from >= 0 ? from : bytes.length;
    held = isMarked ? undefined : bytes.subarray(end);
    output.write(bytes.subarray(0, end), (error) => {
      if (isMarked && !error) onMark(Number(bytes.toString('latin1', at + mark.length, at + length)));
      done(error);
    });
  };
  return new Writable({ write }).on('error', () => undefined);
}
