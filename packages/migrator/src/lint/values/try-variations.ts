/** Runs a statement with many value variations in one round trip, each in a transaction that is rolled back. */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { errorSignatureOf, type ErrorSignature } from '../replay/error-signature.ts';
import { executeText } from '../replay/execute-text.ts';
import { preparationOf, type PreparedReplay } from '../replay/prepared-replay.ts';
import type { Variation } from './variation.ts';

/** A variation and its outcome: the affected-row count of each execution, or the server's error. */
export interface VariationResult {
  readonly variation: Variation;
  readonly outcome: string;
  readonly isRefused: boolean;
  /** Set if the server refused it. */
  readonly signature?: ErrorSignature;
}

/** The connection must allow multiple statements. */
export async function tryVariations(
  connection: Connection,
  sent: PreparedReplay,
  variations: readonly Variation[],
): Promise<VariationResult[]> {
  if (variations.length === 0) return [];
  const attempts = variations.map((variation, index) => attempt(sent, variation, index));
  // A failure ends only its own attempt. In strict mode some errors have a warning's SQLSTATE, so the handler catches
  // those too.
  await connection.query(`SET @tried = JSON_OBJECT(); BEGIN NOT ATOMIC\n${attempts.join('\n')}\nEND`);
  const [rows] = await connection.query<RowDataPacket[]>('SELECT @tried AS tried');
  const outcomes = JSON.parse(String(rows[0]?.['tried'])) as Record<string, string>;
  return variations.map((variation, index) => {
    const outcome = outcomes[`t${index}`] ?? '';
    const [, code, message = ''] = /^refused with (\d+): (.*)$/s.exec(outcome) ?? [];
    if (code === undefined) return { variation, outcome, isRefused: false };
    return { variation, outcome, isRefused: true, signature: errorSignatureOf(Number(code), message) };
  });
}

function attempt(sent: PreparedReplay, variation: Variation, index: number): string {
  const executions = variation
    .map(
      (parameters) =>
        `${executeText(sent.statement, parameters)}; SET @changed = CONCAT(@changed, ' ', ROW_COUNT());`,
    )
    .join('\n');
  return `BEGIN
DECLARE EXIT HANDLER FOR SQLEXCEPTION, SQLWARNING BEGIN
  GET DIAGNOSTICS CONDITION 1 @errno = MYSQL_ERRNO, @message = MESSAGE_TEXT;
  ROLLBACK;
  SET @tried = JSON_INSERT(@tried, '$.t${index}', CONCAT('refused with ', @errno, ': ', @message));
END;
SET @changed = '';
START TRANSACTION;
${preparationOf(sent)
  .map((sql) => `${sql};`)
  .join('\n')}
${executions}
ROLLBACK;
SET @tried = JSON_INSERT(@tried, '$.t${index}', @changed);
END;`;
}
