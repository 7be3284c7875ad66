/** The dumps in this folder, and what a database must contain once the shop has been imported. */
import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';

export function dumpFile(name: string): string {
  return fileURLToPath(new URL(name, import.meta.url));
}

/** Runs statements on a new connection, and returns the rows of the last one as arrays. */
export async function ask(url: string, ...statements: readonly string[]): Promise<unknown[][]> {
  const connection = await createConnection({ ...connectionOptions(url), rowsAsArray: true });
  connection.on('error', () => undefined);
  try {
    let rows: unknown;
    for (const sql of statements) [rows] = await connection.query<RowDataPacket[]>(sql);
    return Array.isArray(rows) ? (rows as unknown[][]) : [];
  } finally {
    await connection.end().catch(() => connection.destroy());
  }
}

/** Only reads, so it also works on a replica. */
export async function assertShop(url: string): Promise<void> {
  assert.deepEqual(
    await ask(url, 'SELECT name, note, HEX(town), HEX(photo), shout FROM customer ORDER BY id'),
    [
      [
        'Zoë 🐙',
        '/*!50013 DEFINER=`root`@`localhost` */ COLLATE utf8mb4_0900_ai_ci ENGINE=MyISAM',
        '4BF66C6E',
        '00FF27225C0A0D1A3B80C328',
        'ZOË 🐙',
      ],
      ["O'Neil", 'one;\nUSE other;\n\\! echo `shop`.`customer`\r\nDELIMITER //', null, null, "O'NEIL"],
    ],
  );
  assert.deepEqual(
    await ask(
      url,
      'SELECT name, sold, euros(350), (SELECT DEFAULT(note) FROM customer LIMIT 1) FROM best, sales',
    ),
    [['Zoë 🐙', 3, '3 €', 'DEFINER=`a`@`b` utf8mb4_0900_ai_ci']],
  );
}

/** Checks the procedure, the trigger and the foreign key, which adds a purchase. */
export async function assertShopSells(url: string): Promise<void> {
  assert.deepEqual(await ask(url, 'CALL buy(2)', 'SELECT sold FROM sales'), [[4]]);
  await assert.rejects(ask(url, 'CALL buy(9)'), { code: 'ER_NO_REFERENCED_ROW_2' });
}
