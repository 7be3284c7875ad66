/** Asks the fixture `reporter`. */
import assert from 'node:assert/strict';

export interface Report {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
  readonly user: string;
  readonly args: readonly string[];
  readonly file: string | null;
  readonly answer: string | null;
}

export async function reportOf(
  url: string,
  query: { file?: string; connect?: string } = {},
): Promise<Report> {
  // The router refuses a URL that names the state folder.
  const file = query.file === undefined ? {} : { file: Buffer.from(query.file).toString('hex') };
  const response = await fetch(`${url}?${new URLSearchParams({ ...query, ...file }).toString()}`);
  const body = await response.text();
  assert.equal(response.status, 200, body);
  return JSON.parse(body) as Report;
}
