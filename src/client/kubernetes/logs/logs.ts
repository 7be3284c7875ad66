/** Selects the pods for a log query, and reads or follows their containers. */
import { UserError } from '../../../base/errors.ts';
import { logLineAsText } from '../../../base/log.ts';
import type { KubeClient } from '../../../kube/kube-client.ts';
import type { Selector } from '../../../kube/list.ts';
import { CONTROLLERS } from '../../../platform/kubernetes/objects/names.ts';
import type { LogLine, LogQuery, Target } from '../../app-client.ts';
import type { AppRef } from '../app-access.ts';
import { appSelector } from '../app-pods.ts';
import { isSelected, type LogSource } from './log-source.ts';
import { findLogSources, followPodLogs, lastLogLines } from './pod-logs.ts';

export interface PodChoice {
  readonly selector: Selector;
  readonly wants: (source: LogSource) => boolean;
}

/** The operator's pods, which serve all applications. */
export const CONTROLLER_PODS: PodChoice = { selector: CONTROLLERS, wants: () => true };

/** @param about a service, a component, a pod or `POD/CONTAINER`; undefined selects everything */
export function appPods(ref: AppRef, about: string | undefined): PodChoice {
  return { selector: appSelector(ref), wants: (source) => isSelected(source, about) };
}

interface LogRequest extends PodChoice {
  readonly query: LogQuery;
  readonly onLine: (line: LogLine) => void;
}

/** Holdfast's own containers log JSON, which is converted to the text that a machine would show. */
export async function readPodLogs(client: KubeClient, request: LogRequest, target: Target): Promise<void> {
  const { selector, wants, query } = request;
  const onLine = ({ id, text }: LogLine): void => request.onLine({ id, text: logLineAsText(text) });
  const sources = await findLogSources(client, selector);
  if (!sources.some(wants)) throw noSuchSource(query.about, sources);
  if (query.follow) {
    const onError = (error: unknown): void => target.notify(`holdfast: ${String(error)}`);
    return followPodLogs(client, {
      selector,
      wants,
      count: query.lines,
      onLine,
      onError,
      signal: target.interrupted,
    });
  }
  for (const source of sources.filter(wants))
    for (const line of await lastLogLines(client, source, query.lines)) onLine(line);
}

function noSuchSource(about: string | undefined, sources: readonly LogSource[]): UserError {
  const there = [...new Set(sources.flatMap(({ part, id }) => [part, id]))].join(', ');
  if (there === '') return new UserError('the application has no pods yet');
  return new UserError(`no output of "${about ?? ''}"; there is ${there}`);
}
