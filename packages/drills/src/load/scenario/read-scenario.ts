/** Detects whether a file is a written scenario, an HTTP Archive or an access log, and parses it. Pure. */
import { UserError } from '@holdfast/base';
import { fileText, textDecoder } from '@holdfast/base/files';
import { looksLikeLog, readAccessLog } from './access-log.ts';
import { readArchive } from './http-archive.ts';
import { parseScenario } from './parse-scenario.ts';
import { recordedScenario } from './recorded-scenario.ts';
import type { Scenario } from './scenario.ts';

export const ONLY_RECORDINGS = '--recorded-host needs a HAR file or an access log as --scenario.';

type Kind = 'written' | 'archive' | 'log';

const ENDINGS = [
  [/\.ya?ml$/i, 'written'],
  [/\.har$/i, 'archive'],
  [/\.log(\.\d+)?$/i, 'log'],
] as const;
/** The size limits in bytes. Recordings are large because they include the responses. */
const MOST_BYTES = { written: 1_000_000, archive: 256 * 1_048_576, log: 256 * 1_048_576 };
/** This many bytes are inspected to detect the kind of file. */
const BEGINNING = 65_536;

/** The magic numbers of compressed files, each with advice. */
const PACKED = [
  [/^1f8b/, 'is compressed. Unpack it with gunzip'],
  [/^504b0304/, 'is a ZIP file. Unpack it with unzip'],
  [/^28b52ffd/, 'is compressed. Unpack it with unzstd'],
  [/^fd377a58/, 'is compressed. Unpack it with unxz'],
  [/^425a68..3141/, 'is compressed. Unpack it with bunzip2'],
  [/^78(?:9c|da)/, 'is compressed with zlib. Unpack it'],
] as const;

/**
 * @param file the file's name for messages and reports
 * @param hosts for a recording, the hosts to replay
 * @throws UserError or FileError when it cannot be used
 */
export function readScenario(content: Buffer, file: string, hosts: readonly string[] = []): Scenario {
  requireUnpacked(content, file);
  const kind = ENDINGS.find(([ending]) => ending.test(file))?.[1] ?? kindOf(content);
  if (content.length > MOST_BYTES[kind])
    throw new UserError(`${file} has ${content.length} bytes; it may have at most ${MOST_BYTES[kind]}.`);
  if (kind === 'log') return recordedScenario(readAccessLog(logText(content, file), file, hosts), file);
  if (kind === 'written' && hosts.length > 0) throw new UserError(ONLY_RECORDINGS);
  const text = fileText(content);
  if (text === undefined) throw notText(file);
  return kind === 'archive'
    ? recordedScenario(readArchive(text, file, hosts), file)
    : parseScenario(text, file);
}

function logText(content: Buffer, file: string): string {
  const text = lenientText(content);
  if (!looksLikeLog(text) && fileText(content) === undefined) throw notText(file);
  return text;
}

function notText(file: string): UserError {
  return new UserError(`${file} is not UTF-8 text, nor UTF-16 with a byte order mark. Save it as UTF-8.`);
}

function requireUnpacked(content: Buffer, file: string): void {
  const packed = PACKED.find(([magic]) => magic.test(content.toString('hex', 0, 8)))?.[1];
  if (packed !== undefined) throw new UserError(`${file} ${packed}, and name what comes out.`);
}

/** Detects the kind by content, because logs have names such as `access_log` and `access.log-20260101`. */
function kindOf(content: Buffer): Kind {
  const beginning = lenientText(content.subarray(0, BEGINNING));
  if (/^\s*\{\s*"log"\s*:\s*\{/.test(beginning)) return 'archive';
  return looksLikeLog(beginning) ? 'log' : 'written';
}

/** A log contains whatever bytes its clients have sent, so invalid ones are replaced. */
function lenientText(content: Buffer): string {
  return textDecoder(content, { fatal: false }).decode(content);
}
