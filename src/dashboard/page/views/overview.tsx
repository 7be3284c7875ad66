/** Problems first, then the current traffic and the diagram. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { counted, firstLine, listed } from '../../../base/format.ts';
import type { Problem } from '../../../controller/problems/order-problems.ts';
import type { JobStatus } from '../../../platform/job-status.ts';
import type { ServiceStatus } from '../../../platform/status.ts';
import type { Series, Snapshot, Traffic } from '../../view.ts';
import { request, usePoll } from '../api.ts';
import { Diagram } from '../diagram.tsx';
import { EventList } from '../events.tsx';
import { dateAndTime, latest, MEASURES, number, percent } from '../format.ts';
import { Card, State } from '../parts.tsx';
import type { ViewProps } from '../view-props.ts';

const FIRST_PROBLEMS = 5;
const FIRST_CHARACTERS = 300;
const LAST_EVENTS = 4;

export function Overview(props: ViewProps): VNode {
  const { status, problems } = props.snapshot;
  const { value: traffic } = usePoll('traffic', 5_000, () => request<Traffic>('traffic'));
  const instances = status.services.reduce((sum, service) => sum + service.instances.length, 0);
  const facts = [status.url, counted(status.services.length, 'service'), counted(instances, 'instance')];
  return (
    <>
      {problems.length > 0 && <Problems snapshot={props.snapshot} />}
      {status.services.map((service) => (
        <Canary key={service.name} service={service} />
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
          <EventList events={traffic.events.slice(-LAST_EVENTS)} />
        </Card>
      )}
    </>
  );
}

function Problems({ snapshot: { problems, flags } }: { snapshot: Snapshot }): VNode {
  const [showsAll, setShowsAll] = useState(false);
  const toggle = problems.length > FIRST_PROBLEMS && (
    <button onClick={() => setShowsAll(!showsAll)}>
      {showsAll ? 'Show fewer' : `Show all ${problems.length}`}
    </button>
  );
  const isProgress = problems.every(({ severity }) => severity === 'waiting');
  return (
    <Card title={isProgress ? 'In progress' : 'Needs attention'} aside={toggle}>
      <ul class="problems rows">
        {problems.slice(0, showsAll ? undefined : FIRST_PROBLEMS).map((problem, index) => (
          <li key={index} data-problem={problem.kind}>
            <State state={problem.severity} />
            <strong>{problem.part}</strong>
            <Explanation problem={problem} />
            <code>{`holdfast ${problem.command}${flags}`}</code>
          </li>
        ))}
      </ul>
    </Card>
  );
}

function Explanation({ problem: { effect, reason, symptoms } }: { problem: Problem }): VNode {
  return (
    <div class="reason">
      {effect !== undefined && <strong class="bad">{effect}</strong>}
      <Folded text={reason} />
      {symptoms.length > 0 && (
        <details class="symptoms">
          <summary class="dim">
            {counted(symptoms.length, 'symptom')}: {listed([...new Set(symptoms.map(({ scope }) => scope))])}
          </summary>
          {symptoms.map((symptom, index) => (
            <Folded key={index} text={`${symptom.part}: ${symptom.reason}`} />
          ))}
        </details>
      )}
    </div>
  );
}

function Folded({ text }: { text: string }): VNode {
  const whole = text.trim();
  const start = firstLine(whole).slice(0, FIRST_CHARACTERS);
  if (start === whole) return <p>{whole}</p>;
  return (
    <details>
      <summary>{start} …</summary>
      <p>{whole.slice(start.length).replace(/^\n/, '')}</p>
    </details>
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
  const known = values.filter((value) => value !== null);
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

/** A canary's step, with the figures of both versions side by side. */
function Canary({ service: { name, rollout } }: { service: ServiceStatus }): VNode | null {
  if (rollout?.preview === undefined) return null;
  const { steps, share, stable, canary } = rollout;
  const versions = [
    { title: 'New', users: share, ...canary },
    { title: 'Old', users: 100 - share, ...stable },
  ];
  return (
    <Card title={`Canary of ${name}`} aside={<span class="dim">Steps: {[...steps, 100].join(' → ')} %</span>}>
      <table>
        <thead>
          <tr>
            <th>Version</th>
            <th class="end">Users</th>
            <th class="end optional">Requests</th>
            <th class="end">Errors</th>
            <th class="end optional">Median</th>
            <th class="end">p95</th>
            <th class="end optional">p99</th>
          </tr>
        </thead>
        <tbody>
          {versions.map(({ title, users, requests, errors, p50, p95, p99 }) => (
            <tr key={title}>
              <th scope="row">{title}</th>
              <td class="end">{users} %</td>
              <td class="end optional">{number(requests)}</td>
              <td class="end">{requests === 0 ? '–' : percent(errors / requests)}</td>
              <td class="end optional">{number(p50)} ms</td>
              <td class="end">{number(p95)} ms</td>
              <td class="end optional">{number(p99)} ms</td>
            </tr>
          ))}
        </tbody>
      </table>
    </Card>
  );
}
