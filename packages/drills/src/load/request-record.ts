/** The outcome of one request, as its user saw it. */
export interface RequestRecord {
  readonly user: number;
  readonly step: string;
  /** When it was scheduled, last sent, and answered or lost, in ms of `machineTime`. */
  readonly due: number;
  readonly sent: number;
  readonly answered: number;
  /** How often it was retried after a Retry-After response. */
  readonly repeated: number;
  /** Absent when there was no response. */
  readonly status?: number;
  /** The response cleared or changed one of the user's cookies. */
  readonly losesCookie: boolean;
  /** It was for a page's script or style, and is no step of the scenario. */
  readonly isAsset?: true;
  /** What was wrong with the response, or why there was none. */
  readonly problem?: string;
}

/** Returns the monotonic time in ms. It is the same for all processes on a machine, and unaffected by clock changes. */
export function machineTime(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
