/** Combines the metrics of several components into one exposition. */
import { messageOf } from '../errors.ts';
import { defineMetrics, exposition, type Labels, labelPairs } from './exposition.ts';

export interface MetricsReport {
  /** The Prometheus text format. */
  readonly text: string;
  /** One sentence for each component whose metrics could not be read. */
  readonly missing: readonly string[];
}

export interface MetricsSource {
  readonly id: string;
  /** Added to each of its samples, which must not have these labels already. */
  readonly labels: Labels;
  readonly read: () => Promise<string>;
}

const samples = defineMetrics({
  holdfast_metrics_source_up: "Whether a component's metrics could be read.",
});

/** Reads all sources at once. One that fails is reported, and does not fail the others. */
export async function gatherMetrics(sources: readonly MetricsSource[], app: Labels): Promise<MetricsReport> {
  const results = await Promise.all(
    sources.map(({ id, labels, read }) =>
      read().then(
        (text) => ({ id, labels, text, problem: undefined }),
        (error: unknown) => ({ id, labels, text: '', problem: `${id}: ${messageOf(error)}` }),
      ),
    ),
  );
  const up = results.flatMap(({ id, problem }) =>
    samples({ holdfast_metrics_source_up: problem === undefined }, { source: id }),
  );
  return {
    text: mergeExpositions([...results, { text: await exposition(up), labels: app }]),
    missing: results.flatMap(({ problem }) => problem ?? []),
  };
}

interface Family {
  readonly comments: Map<string, string>;
  readonly samples: string[];
}

/** The format allows each metric only once, with its samples together. Every metric must have a TYPE line. Pure. */
export function mergeExpositions(parts: readonly { text: string; labels: Labels }[]): string {
  const families = new Map<string, Family>();
  for (const { text, labels } of parts) {
    const added = labelPairs(labels);
    let family: Family | undefined;
    for (const line of text.split('\n')) {
      const [, kind = '', name] = /^# (HELP|TYPE) (\S+)/.exec(line) ?? [];
      if (name !== undefined) {
        family = families.get(name) ?? { comments: new Map(), samples: [] };
        families.set(name, family);
        family.comments.set(kind, line);
      } else if (/^[^#\s]/.test(line)) family?.samples.push(labelled(line, added));
    }
  }
  const lines = [...families.values()].flatMap((family) => [...family.comments.values(), ...family.samples]);
  return lines.map((line) => `${line}\n`).join('');
}

function labelled(line: string, added: readonly string[]): string {
  if (added.length === 0) return line;
  const end = line.search(/[{ ]/);
  const rest = line[end] === '{' ? line.slice(end + 1) : `}${line.slice(end)}`;
  return `${line.slice(0, end)}{${added.join(',')}${rest.startsWith('}') ? '' : ','}${rest}`;
}
