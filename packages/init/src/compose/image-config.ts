/** What an image declares, in the form of an OCI image configuration, and what a Dockerfile adds to its base image. Pure. */
import { posix } from 'node:path';
import * as z from 'zod';
import { orUndefined } from '@holdfast/base';
import type { ComposeService } from './project/compose-schema.ts';
import { interpolate } from './project/interpolate.ts';
import { splitWords } from './shell-words.ts';

const words = z.array(z.string()).nullish();
const names = z.record(z.string(), z.unknown()).nullish();
const number = z.number().optional();

const config = z.object({
  User: z.string().optional(),
  WorkingDir: z.string().optional(),
  ExposedPorts: names,
  Volumes: names,
  Env: words,
  Entrypoint: words,
  Cmd: words,
  // The times are in nanoseconds.
  Healthcheck: z
    .object({ Test: words, Interval: number, Timeout: number, StartPeriod: number, Retries: number })
    .nullish(),
});

export interface ImageConfig extends z.output<typeof config> {
  /** What the Dockerfile copies. The sources are paths in the context, so a copy from another stage has none. */
  readonly copied?: readonly { readonly sources: readonly string[]; readonly target: string }[];
}

/** Returns undefined for anything but an image configuration. */
export function parseImageConfig(value: unknown): ImageConfig | undefined {
  return config.safeParse(value).data;
}

type Build = NonNullable<ComposeService['build']>;
type Dockerfiles = ReadonlyMap<string, string>;
type Instruction = readonly [keyword: string, text: string];

interface Stage {
  readonly base: string;
  /** They include those of the stages that it is built on. */
  readonly instructions: Instruction[];
}

export function dockerfileOf({ context = '.', dockerfile = 'Dockerfile' }: Build): string {
  return dockerfile.startsWith('/') ? dockerfile : posix.join(context, dockerfile);
}

/** Returns the image that a service runs, or that its Dockerfile starts from. */
export function baseImageOf(service: ComposeService, dockerfiles: Dockerfiles): string {
  return stageOf(service, dockerfiles).base;
}

export function builtConfig(
  base: ImageConfig,
  service: ComposeService,
  dockerfiles: Dockerfiles,
): ImageConfig {
  const { instructions } = stageOf(service, dockerfiles);
  // A new entrypoint drops the base image's command.
  const start = instructions.some(([keyword]) => keyword === 'ENTRYPOINT') ? { ...base, Cmd: [] } : base;
  return instructions.reduce(
    (before, instruction) => ({ ...before, ...changeBy(instruction, before) }),
    start,
  );
}

function stageOf({ image = '', build }: ComposeService, dockerfiles: Dockerfiles): Stage {
  const plain: Stage = { base: image, instructions: [] };
  if (build === undefined) return plain;
  const stages = stagesIn(instructionsIn(dockerfiles.get(dockerfileOf(build)) ?? '', build));
  return stages.get(build.target?.toLowerCase() ?? '') ?? plain;
}

/** Returns the paths in the context that COPY, ADD and bind mounts name, in the stages that the target needs. */
export function sourcesOf(
  dockerfile: string,
  target: string | undefined,
  args: Readonly<Record<string, string>>,
): string[] {
  const stages: { name: string; needs: string[]; sources: string[] }[] = [];
  for (const instruction of instructionsIn(dockerfile, { args })) {
    const { name, needs, sources } = inputsOf(instruction);
    if (name !== undefined) stages.push({ name, needs: [], sources: [] });
    stages.at(-1)?.needs.push(...needs);
    stages.at(-1)?.sources.push(...sources);
  }
  const needed = new Set([target?.toLowerCase() ?? String(stages.length - 1)]);
  // A stage can need only earlier ones.
  return [...stages.entries()].toReversed().flatMap(([index, { name, needs, sources }]) => {
    if (!needed.has(name) && !needed.has(String(index))) return [];
    for (const other of needs) needed.add(other);
    return sources;
  });
}

/** Returns the stages and the paths that an instruction reads. FROM also has the name of the stage that it begins. */
function inputsOf([keyword, text]: Instruction): { name?: string; needs: string[]; sources: string[] } {
  const flags = /^(--\S+\s+)*/.exec(text)?.[0] ?? '';
  const rest = text.slice(flags.length);
  if (keyword === 'FROM') {
    const [base = '', , name = ''] = rest.toLowerCase().split(/\s+/);
    return { name, needs: [base], sources: [] };
  }
  const needs = [...flags.toLowerCase().matchAll(/\bfrom=([^\s,]+)/g)].map(([, name = '']) => name);
  if (/^(COPY|ADD)$/.test(keyword) && needs.length === 0)
    return { needs, sources: (jsonWords(rest) ?? splitWords(rest)).slice(0, -1) };
  const mounts = [...flags.matchAll(/--mount=(?!\S*\bfrom=)\S*\b(?:source|src)=([^\s,]+)/g)];
  return { needs, sources: mounts.map(([, path = '']) => path) };
}

/** The last stage is also listed under the empty name. */
function stagesIn(instructions: readonly Instruction[]): Map<string, Stage> {
  const stages = new Map<string, Stage>();
  for (const [keyword, text] of instructions) {
    if (keyword === 'FROM') {
      const [base = '', , name = ''] = splitWords(text).filter((word) => !word.startsWith('--'));
      const stage = structuredClone(stages.get(base.toLowerCase())) ?? { base, instructions: [] };
      stages.set(name.toLowerCase(), stage).set('', stage);
    } else stages.get('')?.instructions.push([keyword, text]);
  }
  return stages;
}

function instructionsIn(dockerfile: string, { args = {} }: Pick<Build, 'args'>): Instruction[] {
  const variables = new Map<string, string>();
  const given = new Map(Object.entries(args));
  const lines = dockerfile
    .replaceAll(/\r|^[ \t]*#.*\r?\n/gm, '')
    .replaceAll(/<<-?["']?(\w+)[^]*?^\s*\1$|\\[ \t]*\n+/gm, '');
  return [...lines.matchAll(/^[ \t]*(\w+)[ \t]+(.*\S)/gm)].map(([, word = '', written = '']) => {
    const keyword = word.toUpperCase();
    if (/^(CMD|ENTRYPOINT|HEALTHCHECK|RUN)$/.test(keyword)) return [keyword, written];
    const text = interpolate(written, (name) => given.get(name) ?? variables.get(name), 'Dockerfile');
    if (/^(ARG|ENV)$/.test(keyword))
      for (const [name, value] of variableEntries(assignments(text))) variables.set(name, value);
    return [keyword, text];
  });
}

/** The older form is `ENV NAME value`. */
function assignments(text: string): string[] {
  return /^\S+=/.test(text) ? splitWords(text) : [splitWords(text).join(' ').replace(' ', '=')];
}

/** Splits each `NAME=value`. */
export function variableEntries(lines: ImageConfig['Env']): [string, string][] {
  return (lines ?? []).flatMap((line): [string, string][] => {
    const [name = '', value] = line.split(/=(.*)/s);
    return value === undefined ? [] : [[name, value]];
  });
}

function jsonWords(text: string): string[] | undefined {
  return words.safeParse(orUndefined((): unknown => JSON.parse(text), SyntaxError)).data ?? undefined;
}

function changeBy([keyword, text]: Instruction, before: ImageConfig): ImageConfig {
  const { Env, ExposedPorts, Volumes, WorkingDir = '', copied = [] } = before;
  const list = jsonWords(text) ?? splitWords(text);
  const command = jsonWords(text) ?? ['/bin/sh', '-c', text];
  const set = Object.fromEntries(list.map((name) => [name, {}]));
  const path = posix.resolve('/', WorkingDir, ...list.slice(-1));
  switch (keyword) {
    case 'USER':
      return { User: list.join('') };
    case 'WORKDIR':
      return { WorkingDir: path };
    case 'EXPOSE':
      return {
        ExposedPorts: {
          ...Object.fromEntries(list.map((port) => [port.replace(/^\d+$/, '$&/tcp'), {}])),
          ...ExposedPorts,
        },
      };
    case 'VOLUME':
      return { Volumes: { ...Volumes, ...set } };
    case 'ENV':
      return { Env: [...(Env ?? []), ...assignments(text)] };
    case 'ENTRYPOINT':
      return { Entrypoint: command };
    case 'CMD':
      return { Cmd: command };
    case 'HEALTHCHECK':
      return { Healthcheck: healthcheckOf(text) };
    case 'ADD':
    case 'COPY':
      return { copied: [...copied, { sources: inputsOf([keyword, text]).sources, target: path }] };
    default:
      return {};
  }
}

function healthcheckOf(text: string): ImageConfig['Healthcheck'] {
  const [options = '', line] = text.split(/\bCMD\s+(.*)/i);
  if (line === undefined) return null;
  const option = (name: string): string => new RegExp(`--${name}=(\\S+)`).exec(options)?.[1] ?? '0s';
  const [Interval, Timeout, StartPeriod] = ['interval', 'timeout', 'start-period'].map(
    (name) => seconds(option(name)) * 1e9,
  );
  const list = jsonWords(line);
  const Test = list === undefined ? ['CMD-SHELL', line] : ['CMD', ...list];
  return { Test, Interval, Timeout, StartPeriod, Retries: Number.parseInt(option('retries'), 10) };
}

const UNIT_SECONDS: Readonly<Record<string, number>> = { h: 3600, m: 60, s: 1, ms: 1e-3, us: 1e-6 };

/** Parses a duration such as `1m30s`, and rounds it up. Returns NaN for other text, which the validation reports. */
export function seconds(duration: string): number {
  const parts = [...duration.matchAll(/([\d.]+)(ms|us|h|m|s)/g)];
  if (parts.length === 0) return Number.NaN;
  return Math.ceil(
    parts.reduce((sum, [, amount, unit = '']) => sum + Number(amount) * (UNIT_SECONDS[unit] ?? 0), 0),
  );
}
