/** A canary's step, the figures of both versions side by side, and the means to steer it. */
import type { VNode } from 'preact';
import { withTargetFlags } from '@holdfast/base';
import { duration } from '@holdfast/base/text';
import type { RolloutStatus, ServiceStatus } from '@holdfast/engine/status';
import { number, percent } from './format.ts';
import { Card, State } from './parts.tsx';
import type { ViewProps } from './view-props.ts';

export function Canary({ service, snapshot, propose }: ViewProps & { service: ServiceStatus }): VNode | null {
  const { name, rollout } = service;
  if (rollout?.preview === undefined) return null;
  const { state, steps, share, message } = rollout;
  const left = (Object.hasOwn(snapshot.stepEnds, name) ? (snapshot.stepEnds[name] ?? 0) : 0) - snapshot.at;
  const isServing = state !== 'starting';
  return (
    <Card title={`Canary of ${name}`} aside={<State state={state} />}>
      <div class="progress inset">
        <ol class="steps" aria-label="Steps">
          {[...steps, 100].map((step) => (
            <li
              key={step}
              aria-current={isServing && step === share ? 'step' : undefined}
              class={step < share ? 'done' : ''}
            >
              {step} %
            </li>
          ))}
        </ol>
        {left > 0 && <span data-fact="Time left">At least {duration(left)} left in this step</span>}
      </div>
      <p class="inset dim">{withTargetFlags(message, snapshot.flags)}</p>
      <Versions rollout={rollout} />
      <div class="toolbar steering">
        {propose ? (
          <>
            {isServing && (
              <button onClick={() => propose({ kind: 'promote', service: name })}>Promote</button>
            )}
            {share < 100 && (
              <button onClick={() => propose({ kind: 'promote-all', service: name })}>Promote to all</button>
            )}
            <button class="danger" onClick={() => propose({ kind: 'abort', service: name })}>
              Abort
            </button>
          </>
        ) : (
          ['promote', 'abort'].map((word) => (
            <code key={word}>{`holdfast rollout ${word} ${name}${snapshot.flags}`}</code>
          ))
        )}
      </div>
    </Card>
  );
}

function Versions({ rollout: { share, stable, canary } }: { rollout: RolloutStatus }): VNode {
  const versions = [
    { title: 'New', users: share, ...canary },
    { title: 'Old', users: 100 - share, ...stable },
  ];
  return (
    <table>
      <thead>
        <tr>
          <th>Version</th>
          <th>Instances</th>
          <th class="end">Users</th>
          <th class="end optional">Requests</th>
          <th class="end">Errors</th>
          <th class="end optional">Median</th>
          <th class="end">p95</th>
          <th class="end optional">p99</th>
        </tr>
      </thead>
      <tbody>
        {versions.map(({ title, instances, users, requests, errors, p50, p95, p99 }) => (
          <tr key={title} data-version={title}>
            <th scope="row">{title}</th>
            <td>{instances.join(', ') || '–'}</td>
            <td class="end">{users} %</td>
            <td class="end optional">{number(requests)}</td>
            <td class={`end ${errors > 0 ? 'bad' : ''}`}>
              {requests === 0 ? '–' : percent(errors / requests)}
            </td>
            <td class="end optional">{number(p50)} ms</td>
            <td class="end">{number(p95)} ms</td>
            <td class="end optional">{number(p99)} ms</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
