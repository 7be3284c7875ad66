/**
 * Tells from a data directory which tables a schema change has touched, whoever ran it. Each CREATE TABLE and ALTER TABLE writes
 * a new random version into the table's definition file, and each server chooses its own. A rename and a clone keep the file's
 * content. Its digest, the table's mark, therefore names one run of one schema change.
 *
 * A crash can lose or repeat a write to a table without transactions. The mark of such a table includes the server's run id, so
 * that it is compared again after each restart.
 */
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { shortDigest } from '@holdfast/base';
import { isMissing } from '@holdfast/base/files';
import { databaseFolder } from '@holdfast/mariadb';

/** The mark of each table, by its file, such as `shop/orders`. */
export type Marks = Readonly<Record<string, string>>;

/** MariaDB appends this to the names that Windows reserves, on every system. */
const RESERVED = '@@@';
const VIEW = 'TYPE=VIEW';
/** The offsets of the table's and its partitions' engine in a definition file, and InnoDB's `legacy_db_type` (sql/handler.h). */
const ENGINE_OFFSETS = [3, 61];
const INNODB = 12;

interface Definition {
  readonly digest: string;
  readonly isInnodb: boolean;
}

export class TableMarks {
  readonly #data: string;
  readonly #schemas: () => Promise<readonly string[]>;
  readonly #runId: () => string | undefined;
  #known = new Map<string, { readonly stamp: string; readonly definition: Definition | undefined }>();

  constructor(data: string, schemas: () => Promise<readonly string[]>, runId: () => string | undefined) {
    this.#data = data;
    this.#schemas = async () => (await schemas()).map(databaseFolder);
    this.#runId = runId;
  }

  async all(): Promise<Marks> {
    const marks = new Map<string, string>();
    const paths = new Set<string>();
    for (const [file, path] of await this.#files()) {
      const mark = await this.#read(path);
      paths.add(path);
      if (mark !== undefined) marks.set(file, mark);
    }
    this.#known = new Map([...this.#known].filter(([path]) => paths.has(path)));
    return Object.fromEntries(marks);
  }

  /** Returns undefined if there is no such table. */
  async of(file: string): Promise<string | undefined> {
    const [schema = '', name = ''] = file.split('/');
    for (const folder of (await this.#schemas()).includes(schema) ? [schema, schema + RESERVED] : [])
      for (const suffix of ['', RESERVED]) {
        const mark = await this.#read(join(this.#data, folder, `${name}${suffix}.frm`));
        if (mark !== undefined) return mark;
      }
    return undefined;
  }

  async #files(): Promise<(readonly [file: string, path: string])[]> {
    const folders = (await this.#schemas()).flatMap((schema) => [schema, schema + RESERVED]);
    const lists = folders.map(async (folder) => {
      const names = await readdir(join(this.#data, folder)).catch(ifMissing([]));
      // The tables that an ALTER TABLE is building begin with `#sql`.
      return names
        .filter((name) => name.endsWith('.frm') && !name.startsWith('#'))
        .map((name) => {
          const parts = [folder, name.slice(0, -'.frm'.length)].map((part) => part.replace(/@@@$/, ''));
          return [parts.join('/'), join(this.#data, folder, name)] as const;
        });
    });
    return (await Promise.all(lists)).flat();
  }

  async #read(path: string): Promise<string | undefined> {
    const definition = await this.#definition(path);
    if (definition === undefined || definition.isInnodb) return definition?.digest;
    return shortDigest(`${definition.digest} ${this.#runId() ?? ''}`);
  }

  async #definition(path: string): Promise<Definition | undefined> {
    const found = await stat(path, { bigint: true }).catch(ifMissing(undefined));
    if (found === undefined) return undefined;
    const stamp = `${found.ino} ${found.ctimeNs} ${found.size}`;
    const known = this.#known.get(path);
    if (known?.stamp === stamp) return known.definition;
    const content = await readFile(path).catch(ifMissing(undefined));
    const isTable = content !== undefined && content.toString('latin1', 0, VIEW.length) !== VIEW;
    const definition = isTable
      ? { digest: shortDigest(content), isInnodb: ENGINE_OFFSETS.some((at) => content[at] === INNODB) }
      : undefined;
    this.#known.set(path, { stamp, definition });
    return definition;
  }
}

function ifMissing<Value>(value: Value): (error: unknown) => Value {
  return (error) => {
    if (isMissing(error)) return value;
    throw error;
  };
}
