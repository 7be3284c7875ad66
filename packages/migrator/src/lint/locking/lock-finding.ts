/** Rates the cost of a table change, from the server's algorithm and the size of the live table. Pure. */

import { megabyte, secondsToWrite, smallBytes, type TableSizes } from '../../schema/table-sizes.ts';
import type { FindingInput } from '../finding.ts';
import type { AlterTrial } from './lock-trial.ts';

export interface LockedTables {
  /** The tables that the statement alters, by their names after it. */
  readonly altered: readonly string[];
  /** The sizes of the live tables under those names. They are absent without a live database. */
  readonly sizes?: TableSizes;
  /** Schema changes block all writes of a Galera cluster. See live-settings.ts. */
  readonly stopsCluster?: boolean;
}

/** Returns the finding, or undefined if the change is instant or the table is small. */
export function lockFinding(
  trial: Pick<AlterTrial, 'algorithm' | 'blocksWrites'>,
  { altered, sizes, stopsCluster = false }: LockedTables,
): FindingInput | undefined {
  const rule = lockRule(trial, stopsCluster);
  if (!rule) return undefined;
  if (!sizes) {
    return { rule, severity: 'warning', message: `${costs[rule]}; without a database its size is not known` };
  }
  const known = altered.map((name) => ({ name, ...(sizes.get(name) ?? { rows: 0, bytes: 0 }) }));
  const [size] = known.toSorted((a, b) => b.bytes - a.bytes);
  if (!size || size.bytes <= smallBytes) return undefined;
  const disk = rewritesTable(trial) ? `, ${Math.ceil(size.bytes / megabyte)} MB of disk` : '';
  return {
    rule,
    severity: rule === 'rebuilds-table' ? 'warning' : 'error',
    message: `${costs[rule]}: ${size.name} has about ${size.rows} rows; roughly ${secondsToWrite(size.bytes)} s${disk}`,
  };
}

/** Returns the rule that this algorithm violates, or undefined if it is cheap. */
export function lockRule(
  trial: Pick<AlterTrial, 'algorithm' | 'blocksWrites'>,
  stopsCluster: boolean,
): keyof typeof costs | undefined {
  if (stopsCluster && trial.algorithm !== undefined && trial.algorithm !== 'instant') return 'stalls-cluster';
  if (rewritesTable(trial)) return trial.blocksWrites ? 'copies-table' : 'rebuilds-table';
  return trial.blocksWrites ? 'blocks-writes' : undefined;
}

function rewritesTable({ algorithm }: Pick<AlterTrial, 'algorithm'>): boolean {
  return algorithm === 'copy' || algorithm === 'rebuild';
}

const costs = {
  'copies-table': 'the table is copied, and the application cannot write to it meanwhile',
  'blocks-writes': 'the application cannot write to the table meanwhile',
  'stalls-cluster': 'every write of the cluster waits meanwhile, to other tables and on other nodes too',
  'rebuilds-table': 'the table is rebuilt while the application keeps writing',
} as const;
