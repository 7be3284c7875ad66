/** Recognises programs that start work on a schedule. Each further instance of one would do that work again. Pure. */
import type { FolderFacts, ProgramFacts } from './folder-facts.ts';

/** The keys that keep a service at one instance, also during a release. */
export const RUNS_ONCE = { instances: { min: 1, max: 1 }, strategy: 'recreate' } as const;

const SCHEDULER_WORD =
  /(?<![a-z])(clock(work)?|(super|ana|ya)?cron(d|ic|jobs?|tab)?|(rq|ap|runap)?schedul(e[rsd]?|ing)|(celery)?beat|periodic|ofelia|huey)(?![a-z])/i;
const EMBEDDED_BEAT = /\bcelery\b.*\s-[A-Z]*B\b/s;
/** Options such as `--without-scheduler` and `--no-periodic` say the opposite. */
const NEGATED_OPTION = /--(no|without|disable|skip)-[\w-]+/g;

/** Libraries that keep their schedule in the process. Queues such as BullMQ and Sidekiq coordinate through their store. */
const NODE_LIBRARIES: ReadonlySet<string> = new Set(
  'node-cron cron croner node-schedule toad-scheduler bree later @breejs/later @nestjs/schedule @fastify/schedule fastify-cron'.split(
    ' ',
  ),
);
const OTHER_LIBRARIES =
  /apscheduler|rufus-scheduler|aiocron|(^|["'])schedule\s*($|["'=<>~])|spring-boot-starter-quartz/im;

/** @param texts a process's name, its image and its command */
export function isScheduler(...texts: readonly (string | undefined)[]): boolean {
  const text = texts.join(' ').replaceAll(NEGATED_OPTION, '');
  return SCHEDULER_WORD.test(text) || EMBEDDED_BEAT.test(text);
}

/** Whether the program's dependencies or annotations show that it schedules work inside its own process. */
export function hasEmbeddedScheduler(
  program: ProgramFacts & Pick<FolderFacts, 'texts' | 'hasScheduledMethods'>,
): boolean {
  return (
    program.hasScheduledMethods === true ||
    (program.package?.dependencies ?? []).some((name) => NODE_LIBRARIES.has(name)) ||
    Object.values(program.texts ?? {}).some((text) => OTHER_LIBRARIES.test(text))
  );
}
