/** Tells a process that hangs from one that is busy. */
export { ChildWatch } from '../src/liveness/child-watch.ts';
export {
  examine,
  HANG_TIMING,
  NotListening,
  untilHung,
  type HangTiming,
} from '../src/liveness/hang-watch.ts';
export { respondWhenLive, serveLive } from '../src/liveness/live-server.ts';
export { LoopProgress } from '../src/liveness/loop-progress.ts';
export { afterSighting, fullPatience, type Patience, type Sighting } from '../src/liveness/patience.ts';
export {
  childrenLimit,
  killWhenStuck,
  patientLimit,
  processLimit,
  type PatientLimit,
} from '../src/liveness/patient-limit.ts';
export { masterSocket, masterSocketArguments, probeGreeting, probeHaproxy } from '../src/liveness/probes.ts';
export {
  killedText,
  LIVE_PATH,
  liveText,
  problemsIn,
  silenceText,
  STALLED_TEXT,
} from '../src/liveness/silence-text.ts';
export {
  threadsOf,
  threadsOfTree,
  threadsWithChildren,
  type ThreadActivity,
} from '../src/liveness/thread-activity.ts';
