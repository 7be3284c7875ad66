/** Problems first, then the current traffic and the diagram. */
import type { VNode } from 'preact';
import { counted } from '@holdfast/base/text';
import type { JobStatus } from '@holdfast/engine/status';
import type { Series, Traffic } from '../../view.ts';
import { request, usePoll } from '../api.ts';
import { Canary } from '../canary.tsx';
import { Diagram } from '../diagram.tsx';
import { EventList } from '../events.tsx';
import { dateAndTime, latest, MEASURES, number } from '../format.ts';
import { Card, State } from '../parts.tsx';
import { Problems } from '../problems.tsx';
import type { ViewProps } from '../view-props.ts';
import { hasOwnDatabase, SlowerStatements } from './queries.tsx';

const LAST_EVENTS = 5;
/** After one of these a statement may have become slower. A release may also have come with the controller's start. */
const RELEASES: readonly string[] = ['release', 'rollback', 'migration', 'start'];

export function Overview(props: ViewProps): VNode {
  const { status } = props.snapshot;
  const { value: traffic } = usePoll('traffic', 5_000, () => request<Traffic>('traffic'));
  const mayBeSlower =
    traffic !== undefined &&
    (traffic.events.some(({ kind }) => RELEASES.includes(kind)) || traffic.lacksEvents === true);
  const instances = status.services.reduce((sum, service) => sum + service.instances.length, 0);
  const facts = [status.url, counted(status.services.length, 'service'), counted(instances, 'instance')];
  return (
    <>
      <Problems snapshot={props.snapshot} />
      {mayBeSlower && hasOwnDatabase(props.snapshot) && <SlowerStatements />}
      {status.services.map((service) => (
        <Canary key={service.name} service={service} {...props} />
      ))}
      <div class="tiles">
        {MEASURES.map(({ name, title, unit }) => (
          <div key={name} class={`card tile ${name}`}>
            <h2>{title}</h2>
            <p class="figure">
              {number(latest(traffic?.[name] ?? []))} <small>{unit}</small>
            </p>
            <Sparkline values={traffic?.[name] ?? []} />
          </div>
        ))}
      </div>
      <Card title="Application" aside={<span class="dim">{facts.filter(Boolean).join(' · ')}</span>}>
        <Diagram {...props} />
      </Card>
      <Jobs jobs={status.jobs ?? []} />
      {traffic && (
        <Card title="Latest events">
          <EventList traffic={traffic} count={LAST_EVENTS} />
        </Card>
      )}
    </>
  );
}

function Jobs({ jobs }: { jobs: readonly JobStatus[] }): VNode | null {
  if (jobs.length === 0) return null;
  return (
    <Card title="Jobs">
      <ul class="problems rows">
        {jobs.map(({ name, state, held, next, schedule }) => (
          <li key={name}>
            <State state={state} />
            <strong>{name}</strong>
            <span>{held ?? (next === undefined ? '' : `next run ${dateAndTime(next)}`)}</span>
            <code>{schedule}</code>
          </li>
        ))}
      </ul>
    </Card>
  );
}

function Sparkline({ values }: { values: Series }): VNode {
  const recorded = values.filter((value) => value !== null);
  // A single value is drawn as a level line, because a line needs two points.
  const known = recorded.length === 1 ? [...recorded, ...recorded] : recorded;
  const peak = Math.max(...known) || 1;
  const points = known.map((value, index) => `${index},${30 - (27 * value) / peak}`).join(' ');
  const last = Math.max(1, known.length - 1);
  return (
    <svg class="spark" viewBox={`0 0 ${last} 32`} preserveAspectRatio="none" aria-hidden="true">
      {known.length > 1 && <polygon points={`0,32 ${points} ${last},32`} />}
      <polyline points={points} />
    </svg>
  );
}
