/** Writes YAML in which every string stays a string, for Holdfast and for the Go programs that read it. */
import { stringify, type CreateNodeOptions, type SchemaOptions } from 'yaml';

/**
 * Holdfast reads YAML 1.2. Helm, kubectl and Prometheus read YAML 1.1, in which `on` and `1_000` are not strings. They also take
 * Go's spellings of numbers, such as `0X1F` and `+_1`. A string that matches a tag is quoted.
 */
export const PORTABLE_YAML: CreateNodeOptions & SchemaOptions = {
  aliasDuplicateObjects: false,
  compat: 'yaml-1.1',
  customTags: [
    {
      tag: 'tag:yaml.org,2002:float',
      default: true,
      test: /^(?=[-+.\d])[-+_]*(0_*[box][-+\da-f_]+|[\d._]+(e[-+\d_]+)?)$/i,
      resolve: Number,
    },
  ],
};

export function toYaml(value: unknown): string {
  return stringify(value, { ...PORTABLE_YAML, lineWidth: 0 });
}
