/** Turns samples into the Prometheus text format. `prom-client` is loaded at the first scrape, so it costs nothing before. */
export const METRICS_CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';
/** The timeout for one component's metrics, in ms. Prometheus waits 10 s for the whole scrape. */
export const SOURCE_TIMEOUT = 7_000;

export type Labels = Readonly<Record<string, string>>;

export interface Sample {
  /** A name that ends in `_total` is a counter, and any other is a gauge. */
  readonly name: string;
  readonly help: string;
  readonly labels: Labels;
  readonly value: number;
}

type Values<Name extends string> = Partial<Record<Name, number | boolean | undefined>>;

/**
 * Returns a function that makes samples of the metrics in `helps`. It leaves out a value that is unknown, which
 * Prometheus can tell from 0.
 */
export function defineMetrics<Name extends string>(
  helps: Readonly<Record<Name, string>>,
): (values: Values<Name>, labels?: Labels) => Sample[] {
  return (values, labels = {}) =>
    (Object.keys(values) as Name[]).flatMap((name) =>
      values[name] === undefined ? [] : [{ name, help: helps[name], labels, value: Number(values[name]) }],
    );
}

export function withLabels(samples: readonly Sample[], labels: Labels): Sample[] {
  return samples.map((sample) => ({ ...sample, labels: { ...labels, ...sample.labels } }));
}

/** Returns each label as `name="value"`, escaped for the text format. */
export function labelPairs(labels: Labels): string[] {
  return Object.entries(labels).map(
    ([name, value]) => `${name}="${value.replaceAll(/[\\"]/g, '\\$&').replaceAll('\n', '\\n')}"`,
  );
}

export async function exposition(samples: readonly Sample[]): Promise<string> {
  if (samples.length === 0) return '';
  // A bundle gives a CommonJS package only a default export.
  const { Counter, Gauge, Registry } = (await import('prom-client')).default;
  const registry = new Registry();
  for (const [name, family] of Map.groupBy(samples, (sample) => sample.name)) {
    const labelNames = [...new Set(family.flatMap(({ labels }) => Object.keys(labels)))];
    const options = { name, help: family[0]?.help ?? name, labelNames, registers: [registry] };
    const metric = name.endsWith('_total') ? new Counter(options) : new Gauge(options);
    for (const { labels, value } of family) metric.inc({ ...labels }, value);
  }
  return registry.metrics();
}
