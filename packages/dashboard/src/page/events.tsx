/** Releases, failovers and other changes, as a list and as a lane on the charts' time axis. */
import type { VNode } from 'preact';
import type { TimelineEvent } from '@holdfast/engine/status';
import type { Traffic } from '../view.ts';
import { clock } from './format.ts';

const SIGNS: Readonly<Record<TimelineEvent['kind'], string>> = {
  release: 'M6 10V2M2.500 5.500 6 2l3.500 3.500',
  rollback: 'M6 2v8M2.500 6.500 6 10l3.500-3.500',
  scaling: 'M2.500 10V7M6 10V4.500M9.500 10V2',
  failover: 'M2 4h8L8 2M10 8H2l2 2',
  switchover: 'M2 4h8L8 2M10 8H2l2 2',
  'server-down': 'm3 3 6 6M9 3 3 9',
  maintenance: 'M4 2.500v7M8 2.500v7',
  start: 'M4 2.500v7L9.500 6Z',
  migration: 'M2 3h8M2 6h8M2 9h5',
  'failed-migration': 'M2 3h8M2 6h3M2 9h3m2-3 3 3m0-3L7 9',
  restore: 'M4 2 2 4l2 2M2 4h5a3 3 0 0 1 0 6H4',
  'failed-restore': 'M4 1 2 3l2 2M2 3h8M6 6l4 4m0-4-4 4',
  crash: 'm3 3 6 6M9 3 3 9',
  'session-loss': 'M6 2v5M6 9.500v.5',
};

function Sign({ kind }: Pick<TimelineEvent, 'kind'>): VNode {
  return (
    <svg class={`sign ${kind}`} viewBox="-4 -4 20 20" aria-hidden="true">
      <path d={SIGNS[kind]} />
    </svg>
  );
}

export function EventList({ traffic, count }: { traffic: Traffic; count: number }): VNode {
  const events = traffic.events.slice(-count);
  if (traffic.lacksEvents === true) return <p class="dim inset">{traffic.notes.join(' ')}</p>;
  if (events.length === 0) return <p class="dim inset">No event was recorded in the last hour.</p>;
  return (
    <ul class="events rows">
      {events.toReversed().map(({ at, kind, part, text }, index) => (
        <li key={index} data-kind={kind}>
          <time class="dim">{clock(at)}</time>
          <span class="kind">
            <Sign kind={kind} />
            {kind.replace('-', ' ')}
          </span>
          <strong>{part}</strong>
          <span>{text}</span>
        </li>
      ))}
    </ul>
  );
}

interface LaneProps {
  readonly events: readonly TimelineEvent[];
  readonly span: readonly [number, number];
}

export function EventLane({ events, span: [from, to] }: LaneProps): VNode {
  return (
    <div class="chart">
      <div class="reading">
        <h3>Events</h3>
      </div>
      <div class="lane">
        {events.map(({ at, kind, part, text }, index) => (
          <span
            key={index}
            data-kind={kind}
            title={`${clock(at)} ${kind}, ${part}: ${text}`}
            style={{ left: `${(100 * (at - from)) / (to - from)}%` }}
          >
            <Sign kind={kind} />
          </span>
        ))}
      </div>
    </div>
  );
}
