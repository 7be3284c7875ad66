/**
 * Builds JSON Schemas for kubeconform from an API server's OpenAPI documents. They match its version, include its CRDs,
 * and are strict, so that a misspelt field is an error.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';

type Schema = Readonly<Record<string, unknown>>;

interface Document {
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
}

interface Kind {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
}

/** The pattern by which kubeconform finds a kind's schema in a folder. */
export const SCHEMA_LOCATION = '{{ .ResourceKind }}{{ .KindSuffix }}.json';

/** Writes a schema for each kind of these groups into `folder`. `get` fetches a path from the API server. */
export async function writeObjectSchemas(
  folder: string,
  groups: readonly string[],
  get: (path: string) => Promise<string>,
): Promise<void> {
  for (const group of groups) {
    const document = JSON.parse(await get(`/openapi/v3/${group}`)) as Document;
    const components = strict(document.components);
    for (const [name, schema] of Object.entries(document.components.schemas))
      for (const kind of kindsOf(schema)) {
        const text = JSON.stringify({ $ref: `#/components/schemas/${name}`, components });
        await writeFile(join(folder, fileName(kind)), text);
      }
  }
}

function kindsOf(schema: Schema): readonly Kind[] {
  return (schema['x-kubernetes-group-version-kind'] ?? []) as readonly Kind[];
}

/** kubeconform uses the group's first label, as in `deployment-apps-v1.json` and `pod-v1.json`. */
function fileName({ group, version, kind }: Kind): string {
  const parts = [kind, ...(group === '' ? [] : [group.split('.')[0] ?? '']), version];
  return `${parts.join('-').toLowerCase()}.json`;
}

/** Forbids additional properties on every object that lists its fields. */
function strict(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(strict);
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).map(([key, child]) => [key, strict(child)] as const);
  const isClosed =
    'properties' in value &&
    !('additionalProperties' in value) &&
    !('x-kubernetes-preserve-unknown-fields' in value) &&
    !('x-kubernetes-embedded-resource' in value);
  return Object.fromEntries(isClosed ? [...entries, ['additionalProperties', false]] : entries);
}
