/**
 * Turns a server's status into Prometheus samples. The names match mysqld_exporter, so existing dashboards and alerts
 * work. Pure.
 */
import type { Labels, Sample } from '@holdfast/base/metrics';

export type SnapshotRow = Readonly<Record<string, string | number | null>>;

export interface ServerSnapshot {
  /** The rows of SHOW GLOBAL STATUS and SHOW GLOBAL VARIABLES. */
  readonly status: readonly SnapshotRow[];
  readonly variables: readonly SnapshotRow[];
  /** The rows of SHOW ALL SLAVES STATUS, one per upstream. */
  readonly replicas: readonly SnapshotRow[];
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

/** @param snapshot undefined if the server does not respond */
export function mysqldSamples(snapshot: ServerSnapshot | undefined): Sample[] {
  const help = 'Whether the server responds.';
  const up = { name: 'mysql_up', help, labels: {}, value: Number(snapshot !== undefined) };
  return snapshot === undefined ? [up] : [up, ...samplesOf(snapshot)];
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
        help: 'From SHOW GLOBAL VARIABLES.',
        labels: {},
        value,
      })),
    ),
    { name: 'mysql_version_info', help: "The server's version.", value: 1, labels },
    ...replicas.flatMap(replicaSamples),
  ];
}

function statusSample(name: string, value: number): Sample {
  const sample = (short: string, labels: Labels = {}): Sample => ({
    name: `mysql_global_status_${short}`,
    help: 'From SHOW GLOBAL STATUS.',
    labels,
    value,
  });
  if (name.startsWith(PAGES)) {
    const what = name.slice(PAGES.length);
    return PAGE_STATES.has(what)
      ? sample('buffer_pool_pages', { state: what })
      : sample('buffer_pool_page_changes_total', { operation: what });
  }
  const group = GROUPS.find(([prefix]) => name.startsWith(prefix));
  if (group === undefined) return sample(safe(name));
  const [prefix, short, label] = group;
  return sample(short, { [label]: name.slice(prefix.length) });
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
      help: 'From SHOW ALL SLAVES STATUS.',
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
