/**
 * Decides from a history of requests whether something was lost. Every response before the fault was correct, so a
 * response that has changed since then indicates a lost session, whatever the application is. Pure.
 */
import type { RequestRecord } from '../load/request-record.ts';

/** The timeline of a fault, in ms of `machineTime`. */
export interface FaultTimeline {
  /** When the fault was injected. */
  readonly began: number;
  /** When the victim became unreachable or, where nothing else can respond, when it was replaced. */
  readonly gone: number;
  /** When everything was ready again. */
  readonly back: number;
}

export interface RequestHistory {
  /** The baseline: requests before the fault, all of them correct. */
  readonly before: readonly RequestRecord[];
  /** The requests from just before the fault until some time after the recovery. */
  readonly around: readonly RequestRecord[];
  readonly fault: FaultTimeline;
  /** Whether requests that were in flight at the victim may fail. */
  readonly mayFail: boolean;
}

/** A request to report, and the reason. */
export interface RequestFinding {
  readonly request: RequestRecord;
  readonly what: string;
}

export interface Judgement {
  /** Responses that only a user without a session would get. */
  readonly lostSessions: readonly RequestFinding[];
  /** The failed requests that are not allowed, and those that are. */
  readonly failed: readonly RequestFinding[];
  readonly tolerated: readonly RequestFinding[];
  /** How many requests got a Retry-After response, and succeeded when they were retried. */
  readonly askedAgain: number;
}

export function judge({ before, around, fault, mayFail }: RequestHistory): Judgement {
  const usual = baselines(before);
  const judgement = {
    lostSessions: [] as RequestFinding[],
    failed: [] as RequestFinding[],
    tolerated: [] as RequestFinding[],
    askedAgain: around.filter(({ repeated, problem }) => repeated > 0 && problem === undefined).length,
  };
  const unchecked = missingAssets(before);
  const ofSteps = before.filter(({ isAsset }) => !isAsset);
  for (const request of around) {
    if (request.isAsset && unchecked.has(request.step)) continue;
    const lost = request.isAsset ? undefined : lostSession(request, usual.get(request.step), ofSteps);
    if (lost !== undefined) judgement.lostSessions.push({ request, what: lost });
    else if (request.problem !== undefined) {
      const isMissing = isMissingAsset(request);
      const isAllowed = mayFail && wasUnderWay(request, fault) && !isMissing;
      const what = isMissing ? `a page lacks its script or style: ${request.problem}` : request.problem;
      (isAllowed ? judgement.tolerated : judgement.failed).push({ request, what });
    }
  }
  return judgement;
}

/** Returns the problems in the baseline. With any, the drill would prove nothing. */
export function wrongBefore(before: readonly RequestRecord[]): readonly string[] {
  return [...new Set(before.flatMap(({ problem, isAsset }) => (isAsset ? [] : (problem ?? []))))];
}

/** Returns the names of the scripts and styles that failed in the baseline. Something in front of the router may serve those. */
export function missingAssets(before: readonly RequestRecord[]): ReadonlySet<string> {
  return new Set(
    before.filter(({ isAsset, problem }) => isAsset && problem !== undefined).map(({ step }) => step),
  );
}

/** An instance has responded and did not have it, which no fault excuses. */
function isMissingAsset({ isAsset, status }: RequestRecord): boolean {
  return isAsset === true && status !== undefined && status < 500 && !COMES_LATER.has(status);
}

/** These statuses mean that the request came at a bad time, not that a session is missing. */
const COMES_LATER = new Set([408, 425, 429]);
const NOT_MODIFIED = 304;

/** What the baseline's responses to one step were like. */
interface Baseline {
  readonly kinds: ReadonlySet<number>;
  /** The step changes cookies even without a fault. */
  readonly changesCookies: boolean;
}

function baselines(before: readonly RequestRecord[]): ReadonlyMap<string, Baseline> {
  const bySteps = Map.groupBy(before, ({ step }) => step);
  return new Map(
    [...bySteps].map(([step, requests]) => [
      step,
      {
        kinds: new Set(requests.map(kindOf)),
        changesCookies: requests.some(({ losesCookie }) => losesCookie),
      },
    ]),
  );
}

function lostSession(
  request: RequestRecord,
  usual: Baseline | undefined,
  before: readonly RequestRecord[],
): string | undefined {
  const { step, status, problem, losesCookie } = request;
  if (status === undefined || status >= 500 || COMES_LATER.has(status)) return undefined;
  if (problem !== undefined) return problem;
  if (usual === undefined) return unlikeOtherSteps(request, before);
  // An example is a redirect to the login page.
  if (!usual.kinds.has(kindOf(request))) return `${step}: ${status}, which it never was before`;
  if (losesCookie && !usual.changesCookies) return `${step}: the user got a new session`;
  return undefined;
}

/** A step without a baseline may redirect or change a cookie only in a way that another step did. */
function unlikeOtherSteps(request: RequestRecord, before: readonly RequestRecord[]): string | undefined {
  const { step, status, losesCookie } = request;
  const leadsElsewhere = kindOf(request) === 3 && status !== NOT_MODIFIED;
  if (!leadsElsewhere && !losesCookie) return undefined;
  if (before.some((other) => kindOf(other) === kindOf(request) && other.losesCookie === losesCookie))
    return undefined;
  const answer = `${status}${losesCookie ? ' with a new session' : ''}`;
  return `${step}: ${answer}, which no step had before; this step has no baseline, see --calm`;
}

/** Returns the status class, such as 2 for success and 3 for a redirect. */
function kindOf({ status = 0 }: RequestRecord): number {
  return Math.floor(status / 100);
}

function wasUnderWay({ sent, answered }: RequestRecord, { began, gone }: FaultTimeline): boolean {
  return sent <= gone && answered >= began;
}
