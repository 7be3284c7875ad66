/** What the application must hold, judging only by what was acknowledged to its users. It knows nothing of Holdfast. */
import assert from 'node:assert/strict';

type Row = Readonly<Record<string, string>>;

/** What a restore takes back. */
export interface Data {
  /** The payments by their id. A value that the server has chosen is added when it is first seen. */
  rows: Record<string, Row>;
  files: Record<string, string>;
  /** The keys of the ledger's entries, in order. */
  entries: string[];
  /** The payments in the second database, if the application has one. */
  audited: string[] | undefined;
}

/** What the application and the ledger return. */
export interface Contents {
  readonly rows: readonly Row[];
  readonly files: Readonly<Record<string, string>>;
  readonly entries: readonly string[];
  readonly audited?: readonly string[];
  readonly version: string;
  readonly token?: string;
  readonly mail?: string;
}

export class Model {
  data: Data = { rows: {}, files: {}, entries: [], audited: undefined };
  version = '1';
  columns = ['id'];
  mail: string | undefined;
  #token: string | undefined;
  /** The visits of each user whose session must still exist. */
  readonly #sessions = new Map<string, number>();

  paid(id: string, hasFile: boolean): void {
    this.data.rows[id] = { id };
    this.data.audited = this.data.audited && [...this.data.audited, id].toSorted();
    if (hasFile) this.data.files[id] = `receipt ${id}`;
  }

  visited(user: string, visits: number): void {
    const before = this.#sessions.get(user);
    if (before !== undefined) assert.equal(visits, before + 1, `the session of ${user} is lost`);
    this.#sessions.set(user, visits);
  }

  sessionsMayEnd(): void {
    this.#sessions.clear();
  }

  check({ rows, files, entries, audited, version, token, mail }: Contents): void {
    const found = Object.fromEntries(rows.map((row) => [row['id'] ?? '', row]));
    const expected = Object.entries(this.data.rows).map(([id, known]) => {
      const unseen = this.columns.map((column) => [column, found[id]?.[column] ?? 'a value']);
      return [id, { ...Object.fromEntries(unseen), ...known }];
    });
    assert.deepEqual(
      { rows: found, files, entries, audited: audited?.toSorted(), version, token, mail },
      {
        ...this.data,
        rows: Object.fromEntries(expected) as unknown,
        version: this.version,
        token: this.#token ?? token,
        mail: this.mail,
      },
    );
    this.data.rows = found;
    this.#token = token;
  }
}
