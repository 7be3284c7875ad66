/** Selects the pods for a log query, and reads or follows their containers. */
import { logLineAsText, UserError } from '@holdfast/base';
import { inTimeOrder, WITH_CONTROLLER, type LogLine, type LogQuery, type Target } from '@holdfast/client';
import { isForbidden, keyOf, type KubeClient, type Selector } from '@holdfast/kube';
import { CONTROLLERS } from '../../platform/objects/names.ts';
import type { AppRef } from '../app-access.ts';
import { appSelector } from '../app-pods.ts';
import { isSelected, type LogSource } from './log-source.ts';
import { findLogSources, followPodLogs, lastStampedLines } from './pod-logs.ts';

export interface PodChoice {
  readonly selector: Selector;
  readonly wants: (source: LogSource) => boolean;
  /** The controller's lines about this application are read too. */
  readonly withControllerOf?: AppRef;
}

/** The operator's pods, which serve all applications. */
export const CONTROLLER_PODS: PodChoice = { selector: CONTROLLERS, wants: () => true };

/** @param about a service, a component, a pod or `POD/CONTAINER`; undefined selects everything */
export function appPods(ref: AppRef, about: string | undefined): PodChoice {
  if (about === WITH_CONTROLLER) return { ...appPods(ref, undefined), withControllerOf: ref };
  return { selector: appSelector(ref), wants: (source) => isSelected(source, about) };
}

interface LogRequest extends PodChoice {
  readonly query: LogQuery;
  readonly onLine: (line: LogLine) => void;
}

/** Holdfast's own containers log JSON, which is converted to the text that a machine would show. */
export async function readPodLogs(client: KubeClient, request: LogRequest, target: Target): Promise<void> {
  const { selector, wants, query, withControllerOf } = request;
  const sources = await findLogSources(client, selector);
  if (!sources.some(wants)) throw noSuchSource(query.about, sources);
  const onLine = ({ id, text }: LogLine): void => request.onLine({ id, text: logLineAsText(text) });
  const groups = [
    { selector, wants, sources: sources.filter(wants), keeps: () => true, prefix: '' },
    ...(withControllerOf === undefined ? [] : await controllerGroup(client, withControllerOf, target)),
  ];
  const after = new Map<string, string>();
  const existing = groups.flatMap(({ sources: own, keeps, prefix }) =>
    own.map(async (source) => {
      const lines = await lastStampedLines(client, source, query.lines);
      after.set(source.id, lines.at(-1)?.at ?? '');
      return lines
        .filter(keeps)
        .map(({ at, text }) => ({ id: prefix + source.id, text, at: Date.parse(at) || 0 }));
    }),
  );
  for (const line of inTimeOrder(await Promise.all(existing))) onLine(line);
  if (!query.follow) return;
  const onError = (error: unknown): void => target.notify(`holdfast: ${String(error)}`);
  const common = { count: query.lines, after, onError, signal: target.interrupted };
  await Promise.all(
    groups.map((group) =>
      followPodLogs(client, {
        ...group,
        ...common,
        onLine: (line) => {
          if (group.keeps(line)) onLine({ ...line, id: group.prefix + line.id });
        },
      }),
    ),
  );
}

interface SourceGroup extends PodChoice {
  readonly sources: readonly LogSource[];
  /** It goes before a pod's name that does not say what the pod is. */
  readonly prefix: string;
  readonly keeps: (line: Pick<LogLine, 'text'>) => boolean;
}

/** One controller serves all applications, and the users of a namespace may lack the permission to read its log. */
async function controllerGroup(client: KubeClient, app: AppRef, { notify }: Target): Promise<SourceGroup[]> {
  try {
    const sources = await findLogSources(client, CONTROLLERS);
    await Promise.all(sources.map((source) => lastStampedLines(client, source, 1)));
    const keeps = ({ text }: Pick<LogLine, 'text'>): boolean =>
      logLineAsText(text).includes(` ${keyOf(app)}: `);
    return [{ ...CONTROLLER_PODS, sources, keeps, prefix: 'controller/' }];
  } catch (error) {
    if (!isForbidden(error)) throw error;
    notify("The controller's log is left out, because you lack the permission to read it.");
    return [];
  }
}

function noSuchSource(about: string | undefined, sources: readonly LogSource[]): UserError {
  const there = [...new Set(sources.flatMap(({ part, id }) => [part, id]))].join(', ');
  if (there === '') return new UserError('the application has no pods yet');
  return new UserError(`no output of "${about ?? ''}"; there is ${there}`);
}
