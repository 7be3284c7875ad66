/** Errors, waiting, logging and small helpers. */
export { abortable, untilAborted } from '../src/abortable.ts';
export { unknownContextFlags, withTargetFlags } from '../src/advice.ts';
export {
  FAILED_AFTER,
  failuresAfter,
  restartDelay,
  restartsIn,
  stateAfterEnd,
  type Backoff,
} from '../src/backoff.ts';
export type { DaemonContext } from '../src/daemon-context.ts';
export { defined, nonEmpty } from '../src/defined.ts';
export { isSameSecret, sha256, shortDigest } from '../src/digest.ts';
export { durationIn, textIn, type Environment } from '../src/environment.ts';
export {
  errorCode,
  EXIT_FAILED,
  EXIT_USER,
  messageOf,
  onlyUserError,
  OperationError,
  UserError,
} from '../src/errors.ts';
export { GrowingTimeout } from '../src/growing-timeout.ts';
export { shareInUse, type LimitUse } from '../src/limit-use.ts';
export { createLogger, logLineAsText, type Log, type Logger, type LogLevel } from '../src/log.ts';
export { orUndefined, parseJson } from '../src/or-undefined.ts';
export { pollUntil } from '../src/poll.ts';
export { describeFound, entriesOf, indexOf, isMap, keysOf, valueAt } from '../src/raw-value.ts';
export { seededRandom } from '../src/seeded-random.ts';
export { withSilenceLimit } from '../src/silence-limit.ts';
export { sleep, sleepOrThrow, untilTick } from '../src/sleep.ts';
