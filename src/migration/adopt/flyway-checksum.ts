/**
 * Computes Flyway's checksum of a file: the CRC-32 of the UTF-8 bytes of its lines, without line endings or a byte
 * order mark, as a signed 32-bit number. Source: ChecksumCalculator in flyway-core, which reads lines like
 * java.io.BufferedReader. For a repeatable file, placeholders are replaced first (SqlMigrationResolver). Pure.
 */

import { crc32 } from 'node:zlib';
import { replacePlaceholders, type Placeholders } from '../files/placeholders.ts';
import { decodeText, guessText } from '../files/text.ts';

/** Takes the file's raw content. Pass `placeholders` only for a repeatable file. */
export function flywayChecksum(content: Uint8Array, placeholders?: Placeholders): number {
  const whole = decodeText(content) ?? guessText(content);
  const text = placeholders ? replacePlaceholders(whole, placeholders).text : whole;
  return crc32(text.split(/\r\n|\r|\n/).join('')) | 0;
}
