/** Writes YAML that every parser reads alike. */
export { PORTABLE_YAML, toYaml } from '../src/yaml-output.ts';
