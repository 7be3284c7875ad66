/** What a file is: a scenario that somebody wrote, or requests that were recorded. Pure. */
import { UserError } from '../../app/failure.ts';
import { fileText } from '../../app/file-text.ts';
import { looksLikeLog, readAccessLog } from './access-log.ts';
import { readArchive } from './http-archive.ts';
import { parseScenario } from './parse-scenario.ts';
import { recordedScenario } from './recorded-scenario.ts';
import type { Scenario } from './scenario.ts';

type Kind = 'written' | 'archive' | 'log';

const ENDINGS = [
  [/\.ya?ml$/i, 'written'],
  [/\.har$/i, 'archive'],
  [/\.log(\.\d+)?$/i, 'log'],
] as const;
/** Recordings hold the answers, too; bytes. */
const MOST_BYTES = { written: 1_000_000, archive: 256 * 1_048_576, log: 256 * 1_048_576 };
/** So much of its beginning says what a file is. */
const BEGINNING = 65_536;

/** @param file as messages and reports name it. Throws a `UserError` or a `FileError` if it cannot be used. */
export function readScenario(content: Buffer, file: string): Scenario {
  if (content[0] === 0x1f && content[1] === 0x8b)
    throw new UserError(`${file} is compressed. Unpack it with gunzip, and name what comes out.`);
  const kind = ENDINGS.find(([ending]) => ending.test(file))?.[1] ?? kindOf(content);
  if (content.length > MOST_BYTES[kind])
    throw new UserError(`${file} has ${content.length} bytes; it may have at most ${MOST_BYTES[kind]}.`);
  if (kind === 'log') return recordedScenario(readAccessLog(lenientText(content), file), file);
  const text = fileText(content);
  if (text === undefined) throw new UserError(`${file} is not UTF-8 text. Save it as UTF-8.`);
  return kind === 'archive' ? recordedScenario(readArchive(text, file), file) : parseScenario(text, file);
}

/** Logs have many names: `access_log`, `access.log-20260101`. */
function kindOf(content: Buffer): Kind {
  const beginning = lenientText(content.subarray(0, BEGINNING));
  if (/^\s*\{\s*"log"\s*:/.test(beginning)) return 'archive';
  return looksLikeLog(beginning) ? 'log' : 'written';
}

/** A log holds whatever bytes its clients have sent. */
function lenientText(content: Buffer): string {
  return fileText(content) ?? content.toString('utf8');
}
