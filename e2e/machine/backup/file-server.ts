/** A service that keeps files in a volume, and the requests of its tests. */
import assert from 'node:assert/strict';

/**
 * `node files.cjs VARIABLE` serves the folder that the variable names. Only their owner can read its files. `/memory` is kept in
 * memory, and written when the process stops, as Redis does.
 */
export const FILE_SERVER = `
const fs = require('node:fs');
const root = process.env[process.argv[2]];
let memory = fs.existsSync(root + '/memory') ? fs.readFileSync(root + '/memory', 'utf8') : undefined;
process.on('SIGTERM', () => process.exit(memory && fs.writeFileSync(root + '/memory', memory)));
require('node:http').createServer((request, response) => {
  const [, name, content] = /([^/]*?)(?:=(.*))?$/.exec(request.url);
  const file = root + '/' + name;
  if (request.method === 'PUT') fs.writeFileSync(file, content, { mode: 0o600 });
  if (request.method === 'PUT' && name === 'memory') memory = content;
  if (request.method === 'DELETE') fs.rmSync(file);
  const names = fs.readdirSync(root).filter((one) => !one.startsWith('.'));
  response.end(names.map((one) => one + '=' + fs.readFileSync(root + '/' + one)).join());
}).listen(process.env.PORT);
`;

/** Returns the files as `NAME=CONTENT,…`. */
export async function filesAt(url: string, method = 'GET'): Promise<string> {
  const response = await fetch(url, { method, signal: AbortSignal.timeout(10_000) });
  assert.equal(response.status, 200);
  return response.text();
}

export function undoOf(output: string): string[] {
  return /To undo this: holdfast (restore --to \S+)/.exec(output)?.[1]?.split(' ') ?? assert.fail(output);
}
