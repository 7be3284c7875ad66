/** Checks that a running service implements the handoff protocol. */
export { checkInstance, type RuleVerdict } from '../src/check/check-instance.ts';
export { answerOf, type CheckedInstance } from '../src/check/harness.ts';
