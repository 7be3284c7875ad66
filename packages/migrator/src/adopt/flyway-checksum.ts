/**
 * Computes Flyway's checksum of a file: the CRC-32 of the UTF-8 bytes of its lines, without line endings or a byte
 * order mark, as a signed 32-bit number. Source: ChecksumCalculator in flyway-core, which reads lines like
 * java.io.BufferedReader. For a repeatable file, placeholders are replaced first (SqlMigrationResolver). Pure.
 */

import { crc32 } from 'node:zlib';
import { textDecoder } from '@holdfast/base/files';
import { replacePlaceholders, type Placeholders } from '../files/placeholders.ts';

/** Takes the raw content of a file that `readMigrations` has accepted. Pass `placeholders` only for a repeatable file. */
export function flywayChecksum(content: Uint8Array, placeholders?: Placeholders): number {
  const whole = textDecoder(content).decode(content);
  const text = placeholders ? replacePlaceholders(whole, placeholders).text : whole;
  return crc32(text.split(/\r\n|\r|\n/).join('')) | 0;
}
