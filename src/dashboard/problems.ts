/** Lists what is wrong with an application, worst first, each with the command that helps. Pure. */
import { counted, duration } from '../base/format.ts';
import { comparisonCondition } from '../controller/comparison-condition.ts';
import type { AppStatus } from '../controller/control.ts';
import { componentsOf, isFailedState, type Component } from '../platform/components.ts';
import type { JobStatus } from '../platform/job-status.ts';
import type { InstanceStatus, MemberStatus, ServiceStatus } from '../platform/status.ts';
import type { Problem } from './view.ts';

const SEVERITIES: readonly Problem['severity'][] = ['failing', 'warning', 'waiting'];

/** @param flags such as ` --context production` */
export function problemsOf(status: AppStatus, flags: string, now: number): Problem[] {
  const found = [
    ...problem('failing', status.name, status.problem, 'status'),
    ...componentsOf(status).flatMap(ofComponent),
    ...ofComparison(status.database),
    ...status.services.flatMap((service) => ofService(service, now)),
    ...(status.jobs ?? []).flatMap(ofJob),
    ...problem(
      'warning',
      'backup',
      status.backup?.gap && `the archive has a gap ${status.backup.gap}`,
      'backup list',
    ),
    ...(status.backup?.omitted ?? []).flatMap((text) => problem('warning', 'backup', text, 'backup status')),
    ...(status.redundancy ?? []).flatMap((text) => problem('warning', status.name, text, 'status')),
  ];
  const waits = status.waiting
    .filter(({ reason }) => !found.some((one) => one.reason.includes(reason) || reason.includes(one.reason)))
    .flatMap(({ part, reason }) => problem('waiting', part, reason, 'status --watch'));
  return [...found, ...waits]
    .map((one) => ({ ...one, command: `holdfast ${one.command}${flags}` }))
    .sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity));
}

function problem(
  severity: Problem['severity'],
  part: string,
  reason: string | undefined,
  command: string,
): Problem[] {
  return reason === undefined || reason === '' ? [] : [{ severity, part, reason, command }];
}

function ofComponent({ name, state, problem: reason, members = [], contract }: Component): Problem[] {
  const isFailed = isFailedState(state);
  const command = name === 'migrations' ? 'migrate status' : `logs ${name}`;
  return [
    ...problem(isFailed ? 'failing' : 'warning', name, reason ?? (isFailed ? state : undefined), command),
    ...members.flatMap(ofMember).filter((one) => one.reason !== reason),
    ...(contract?.state === 'held' ? problem('failing', 'contract', contract.reason, command) : []),
  ];
}

function ofMember({ id, state, problem: reason, warnings = [] }: MemberStatus): Problem[] {
  return [
    ...problem(isFailedState(state) ? 'failing' : 'warning', id, reason, 'database status'),
    ...warnings.flatMap((text) => problem('warning', id, text, 'database status')),
  ];
}

function ofComparison({ comparison }: AppStatus['database']): Problem[] {
  if (comparison === undefined) return [];
  const { reason, message } = comparisonCondition(comparison);
  if (reason === 'Differs') return problem('failing', 'database', message, 'database verify --repair');
  if (reason === 'Repairing') return problem('warning', 'database', message, 'database status');
  return reason === 'Failed' ? problem('warning', 'database', message, 'database verify') : [];
}

function ofService({ name, instances, lost, copies }: ServiceStatus, now: number): Problem[] {
  const loss = lost && `sessions were lost ${duration(Math.max(0, now - lost.at))} ago: ${lost.reason}`;
  const alone = copies?.alone ?? 0;
  const unprotected = alone === 0 ? undefined : `${counted(alone, 'slot')} without a backup owner`;
  return [
    ...instances.flatMap(ofInstance),
    ...problem('warning', name, loss, 'logs controller'),
    ...problem('warning', name, unprotected, 'status'),
  ];
}

function ofInstance({ id, state, failed, problem: reason }: InstanceStatus): Problem[] {
  const isFailing = state !== 'ready' && (failed || state === 'dead');
  const fallback = isFailing || state === 'unready' ? `it is ${state}` : undefined;
  return problem(isFailing ? 'failing' : 'warning', id, reason ?? fallback, `logs ${id}`);
}

function ofJob({ name, last, running }: JobStatus): Problem[] {
  const failure = last?.succeeded === false ? `its last run failed: ${last.outcome}` : undefined;
  return problem('warning', name, running?.problem ?? failure, `logs ${name}`);
}
