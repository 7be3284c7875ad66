/**
 * Runs the conformance suite on `holdfast/session`. To test another implementation, set `HOLDFAST_CONFORMANCE` to a
 * command that starts it and prints `{"http":PORT,"session":PORT}` as its first line on stderr.
 */
import { checkConformance } from './conformance.ts';
import { service, startTarget } from './support/start-target.ts';

const command = process.env['HOLDFAST_CONFORMANCE'];
checkConformance(command ?? 'holdfast/session', () => startTarget(command ?? service('notes')));
