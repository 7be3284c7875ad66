/** Feeds a `TrafficRecorder` in the background, on both platforms. */
import { sleep } from '@holdfast/base';
import type { TrafficCounters } from '@holdfast/router/runtime';
import { SAMPLE_INTERVAL } from '../history.ts';
import { sampleTime, TrafficRecorder, type Traffic } from './traffic-recorder.ts';

/**
 * Reads the counters at every multiple of the interval, so that the samples of several routers line up, until `signal`
 * is aborted.
 * @returns a function that returns the traffic so far
 */
export function recordTraffic(read: () => Promise<TrafficCounters>, signal: AbortSignal): () => Traffic {
  const recorder = new TrafficRecorder();
  const run = async (): Promise<void> => {
    while (!signal.aborted) {
      await sleep(sampleTime(Date.now()) + SAMPLE_INTERVAL - Date.now(), signal, { ref: false });
      // A router that does not respond leaves a gap, and the status reports why.
      const counters = signal.aborted ? undefined : await read().catch(() => undefined);
      if (counters !== undefined) recorder.record(Date.now(), counters);
    }
  };
  void run();
  return () => recorder.traffic(Date.now());
}
