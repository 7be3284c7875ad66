/**
 * Whether a history of requests shows that something was lost. Before the fault everything was right, so an answer that
 * has become another one since shows a lost session, whatever the application is. Pure.
 */
import type { Asked } from '../load/asked.ts';

/** When something was done to the application; ms by `machineTime`. */
export interface Fault {
  /** From when on something was dying or changing. */
  readonly began: number;
  /** Nothing more could reach what has died; or, where nobody else can answer, it was replaced. */
  readonly gone: number;
  /** Everything was ready again. */
  readonly back: number;
}

export interface History {
  /** While nothing happened; all of it right. */
  readonly before: readonly Asked[];
  /** From just before the fault to some time after it. */
  readonly around: readonly Asked[];
  readonly fault: Fault;
  /** Whether what was under way at something that died may fail. */
  readonly mayFail: boolean;
}

/** A request that is to be told, and why. */
export interface Finding {
  readonly request: Asked;
  readonly what: string;
}

export interface Judgement {
  /** Answers that only somebody without her session gets. */
  readonly lostSessions: readonly Finding[];
  /** Requests that failed and may not, and those that may. */
  readonly failed: readonly Finding[];
  readonly tolerated: readonly Finding[];
  /** How many users were told to ask again later, and had an answer then. */
  readonly askedAgain: number;
}

export function judge({ before, around, fault, mayFail }: History): Judgement {
  const usual = usualAnswers(before);
  const judgement = {
    lostSessions: [] as Finding[],
    failed: [] as Finding[],
    tolerated: [] as Finding[],
    askedAgain: around.filter(({ repeated, problem }) => repeated > 0 && problem === undefined).length,
  };
  for (const request of around) {
    const lost = lostSession(request, usual.get(request.step), before);
    if (lost !== undefined) judgement.lostSessions.push({ request, what: lost });
    else if (request.problem !== undefined) {
      const list = mayFail && wasUnderWay(request, fault) ? judgement.tolerated : judgement.failed;
      list.push({ request, what: request.problem });
    }
  }
  return judgement;
}

/** What is wrong already while nothing happens; a drill would say nothing then. */
export function wrongBefore(before: readonly Asked[]): readonly string[] {
  return [...new Set(before.flatMap(({ problem }) => problem ?? []))];
}

/** These say that the request came at a bad time, not that something is missing. */
const COMES_LATER = new Set([408, 425, 429]);
const NOT_MODIFIED = 304;

/** What the answers to each step were like. */
interface Usual {
  readonly kinds: ReadonlySet<number>;
  /** Cookies change now and then, whatever happens. */
  readonly changesCookies: boolean;
}

function usualAnswers(before: readonly Asked[]): ReadonlyMap<string, Usual> {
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

function lostSession(request: Asked, usual: Usual | undefined, before: readonly Asked[]): string | undefined {
  const { step, status, problem, losesCookie } = request;
  if (status === undefined || status >= 500 || COMES_LATER.has(status)) return undefined;
  if (problem !== undefined) return problem;
  if (usual === undefined) return unlikeOtherSteps(request, before);
  // Such as a way to the log-in page.
  if (!usual.kinds.has(kindOf(request))) return `${step}: ${status}, which it never was before`;
  if (losesCookie && !usual.changesCookies) return `${step}: the user got a new session`;
  return undefined;
}

/** A step that nobody took before the fault may lead elsewhere, or change a cookie, only as another step did. */
function unlikeOtherSteps(request: Asked, before: readonly Asked[]): string | undefined {
  const { step, status, losesCookie } = request;
  const leadsElsewhere = kindOf(request) === 3 && status !== NOT_MODIFIED;
  if (!leadsElsewhere && !losesCookie) return undefined;
  if (before.some((other) => kindOf(other) === kindOf(request) && other.losesCookie === losesCookie))
    return undefined;
  const answer = `${status}${losesCookie ? ' with a new session' : ''}`;
  return `${step}: ${answer}, which no step had before; nobody had taken this one, see --calm`;
}

/** Right, elsewhere, or wrong. */
function kindOf({ status = 0 }: Asked): number {
  return Math.floor(status / 100);
}

function wasUnderWay({ sent, answered }: Asked, { began, gone }: Fault): boolean {
  return sent <= gone && answered >= began;
}
