/**
 * Formats a server's status as Prometheus metrics. The names match mysqld_exporter, so existing dashboards and alerts
 * work. Pure.
 */
import { labelPairs, type Labels } from '../../base/metrics/exposition.ts';

export type SnapshotRow = Readonly<Record<string, string | number | null>>;

export interface ServerSnapshot {
  /** The rows of SHOW GLOBAL STATUS and SHOW GLOBAL VARIABLES. */
  readonly status: readonly SnapshotRow[];
  readonly variables: readonly SnapshotRow[];
  /** The rows of SHOW ALL SLAVES STATUS, one per upstream. */
  readonly replicas: readonly SnapshotRow[];
}

interface Sample {
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'untyped';
  readonly value: number;
  readonly labels?: Labels;
}

/** Status variables with these prefixes become one metric, with the rest of the name as a label. */
const GROUPS: readonly [prefix: string, name: string, label: string][] = [
  ['com_', 'commands_total', 'command'],
  ['handler_', 'handlers_total', 'handler'],
  ['connection_errors_', 'connection_errors_total', 'error'],
  ['innodb_rows_', 'innodb_row_ops_total', 'operation'],
  ['performance_schema_', 'performance_schema_lost_total', 'instrumentation'],
];
const PAGES = 'innodb_buffer_pool_pages_';
const PAGE_STATES = new Set(['data', 'dirty', 'free', 'misc']);

const WORDS: Readonly<Record<string, number>> = {
  yes: 1,
  on: 1,
  primary: 1,
  no: 0,
  off: 0,
  disabled: 0,
  connecting: 0,
  'non-primary': 0,
  disconnected: 0,
};

/**
 * Returns the Prometheus text format.
 * @param shown undefined if the server does not respond
 */
export function metricsText(shown: ServerSnapshot | undefined): string {
  const up: Sample = { name: 'mysql_up', type: 'gauge', value: shown === undefined ? 0 : 1 };
  const samples = shown === undefined ? [up] : [up, ...samplesOf(shown)];
  // Samples of the same metric must be adjacent.
  const families = Map.groupBy(samples, ({ name }) => name);
  return [...families]
    .map(([name, all]) => `# TYPE ${name} ${all[0]?.type}\n${all.map(line).join('')}`)
    .join('');
}

function samplesOf({ status, variables, replicas }: ServerSnapshot): Sample[] {
  const texts = new Map(variables.map((row) => [nameIn(row), String(row['Value'])]));
  const version = ['innodb_version', 'version', 'version_comment'];
  const labels = Object.fromEntries(version.map((name) => [name, texts.get(name) ?? '']));
  return [
    ...status.flatMap((row) => numbered(row['Value'], (value) => statusSample(nameIn(row), value))),
    ...variables.flatMap((row) =>
      numbered(row['Value'], (value) => ({
        name: `mysql_global_variables_${safe(nameIn(row))}`,
        type: 'gauge',
        value,
      })),
    ),
    { name: 'mysql_version_info', type: 'gauge', value: 1, labels },
    ...replicas.flatMap(replicaSamples),
  ];
}

function statusSample(name: string, value: number): Sample {
  const about = (short: string): string => `mysql_global_status_${short}`;
  if (name.startsWith(PAGES)) {
    const what = name.slice(PAGES.length);
    return PAGE_STATES.has(what)
      ? { name: about('buffer_pool_pages'), type: 'gauge', value, labels: { state: what } }
      : {
          name: about('buffer_pool_page_changes_total'),
          type: 'counter',
          value,
          labels: { operation: what },
        };
  }
  const group = GROUPS.find(([prefix]) => name.startsWith(prefix));
  if (group === undefined) return { name: about(safe(name)), type: 'untyped', value };
  const [prefix, short, label] = group;
  return { name: about(short), type: 'counter', value, labels: { [label]: name.slice(prefix.length) } };
}

function replicaSamples(row: SnapshotRow): Sample[] {
  const labels = {
    master_host: String(row['Master_Host'] ?? ''),
    master_uuid: '',
    channel_name: '',
    connection_name: String(row['Connection_name'] ?? ''),
  };
  return Object.entries(row).flatMap(([column, shown]) =>
    numbered(shown, (value) => ({
      name: `mysql_slave_status_${safe(column.toLowerCase())}`,
      type: 'untyped',
      value,
      labels,
    })),
  );
}

/** Returns no sample for a value that is not numeric, such as a name. */
function numbered(shown: string | number | null | undefined, sample: (value: number) => Sample): Sample[] {
  const text = String(shown ?? '').toLowerCase();
  const value = WORDS[text] ?? (/^-?\d+(\.\d+)?$/.test(text) ? Number(text) : undefined);
  return value === undefined ? [] : [sample(value)];
}

function nameIn(row: SnapshotRow): string {
  return String(row['Variable_name']).toLowerCase();
}

function safe(name: string): string {
  return name.replaceAll(/[^a-z0-9_]/g, '_');
}

function line({ name, labels = {}, value }: Sample): string {
  const all = labelPairs(labels);
  return `${name}${all.length === 0 ? '' : `{${all.join(',')}}`} ${value}\n`;
}
