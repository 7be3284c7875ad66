/**
 * The example of the repository as an App in a namespace of its own that enforces the restricted Pod Security
 * Standard. Its migrations come from a ConfigMap, so that a test may add members and migrations of its own.
 */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { parse } from 'yaml';
import type { Holdfast, TestNamespace } from './holdfast.ts';
import { READY_WITHIN, TestApp } from './test-app.ts';

const NAME = 'community';
const example = fileURLToPath(new URL('../../../examples/community', import.meta.url));
/** `holdfast.yaml` as data, as far as tests change it. */
export interface Spec {
  services: {
    login: ServiceSpec & { stateful: { drain: string; handoff: boolean } };
    community: ServiceSpec;
  };
  router: Record<string, unknown>;
  database: Record<string, unknown>;
  migrations: Record<string, unknown>;
}

export interface ServiceSpec {
  image: string;
  env: Record<string, unknown>;
  health: { ready: string; live: string; start: string };
  instances: Record<string, unknown>;
  resources: { cpu: string; memory: string };
}

export type Change = (spec: Spec) => void;
export type Files = Readonly<Record<string, string>>;

export class Community extends TestApp {
  #spec: Spec;

  private constructor(holdfast: Holdfast, namespace: TestNamespace, spec: Spec) {
    super(holdfast, namespace, NAME);
    this.#spec = spec;
  }

  /** A namespace with nothing but the migration files in it; `apply` makes the App. */
  static async in(holdfast: Holdfast, namespace: string, migrations?: Files): Promise<Community> {
    const spec = parse(await readFile(join(example, 'holdfast.yaml'), 'utf8')) as Spec;
    const app = new Community(holdfast, await holdfast.namespace(namespace), { ...spec, router: {} });
    await app.migrateBy('v1', migrations ?? (await exampleMigrations()));
    return app;
  }

  /** Applies the spec with a change, which stays. */
  async apply(change: Change = () => undefined): Promise<void> {
    change(this.#spec);
    // Server-side apply turns a map into null if its last key is removed, which the CRD refuses.
    const hasNoRouterKeys = isDeepStrictEqual(this.#spec.router, {});
    await this.applySpec(hasNoRouterKeys ? { ...this.#spec, router: undefined } : this.#spec);
  }

  /** Disposing applies the present spec again, and waits for it. */
  keepSpec(): AsyncDisposable {
    const kept = structuredClone(this.#spec);
    return {
      [Symbol.asyncDispose]: async () => {
        this.#spec = kept;
        await this.apply();
        await this.quiet(2 * READY_WITHIN);
      },
    };
  }

  /** Makes a ConfigMap with migration files; the next `apply` names it. */
  async migrateBy(name: string, files: Files): Promise<void> {
    await this.create('v1', 'ConfigMap', `migrations-${name}`, { data: files, immutable: true });
    this.#spec.migrations = { path: './migrations', configMap: `migrations-${name}` };
  }
}

/** The migrations of the example by the names of their files. */
export async function exampleMigrations(): Promise<Record<string, string>> {
  const folder = join(example, 'migrations');
  const files = await readdir(folder);
  const texts = files.map(async (file) => [file, await readFile(join(folder, file), 'utf8')] as const);
  return Object.fromEntries(await Promise.all(texts));
}
