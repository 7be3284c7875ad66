/** Who owns which share of the users, and where one user is. */
import type { VNode } from 'preact';
import { counted, duration } from '@holdfast/base/text';
import type { InstanceStatus, ServiceStatus } from '@holdfast/engine/status';
import type { Snapshot } from '../../view.ts';
import { FindUser } from '../find-user.tsx';
import { number, percent } from '../format.ts';
import { Bar, Card, Empty, State } from '../parts.tsx';
import type { ViewProps } from '../view-props.ts';

export function Sessions({ snapshot }: ViewProps): VNode {
  const services = snapshot.status.services.filter(({ stateful }) => stateful);
  if (services.length === 0)
    return (
      <Card title="Sessions">
        <Empty title="No service is stateful">
          Any instance can serve any user. A service that keeps sessions in memory needs <code>stateful</code>{' '}
          in holdfast.yaml.
        </Empty>
      </Card>
    );
  return (
    <>
      <FindUser services={services.map(({ name }) => name)} snapshot={snapshot} />
      {services.map((service) => (
        <Shares key={service.name} service={service} snapshot={snapshot} />
      ))}
    </>
  );
}

function Shares({ service, snapshot }: { service: ServiceStatus; snapshot: Snapshot }): VNode {
  const { name, instances, epoch = 0 } = service;
  const sessions = instances.reduce((sum, one) => sum + (one.sessions ?? one.pinned ?? 0), 0);
  return (
    <Card
      title={name}
      aside={
        <span class="dim">
          {counted(sessions, 'session')} · epoch {epoch}
        </span>
      }
    >
      <div class="strip" aria-hidden="true">
        {instances.map(
          ({ id, share = 0, state }) =>
            share > 0 && (
              <span key={id} class={state === 'ready' ? '' : 'hatched'} style={{ flexGrow: 100 * share }}>
                {share >= 0.08 && id}
              </span>
            ),
        )}
      </div>
      <table>
        <thead>
          <tr>
            <th>Instance</th>
            <th>State</th>
            <th class="end">Sessions</th>
            <th class="end">Share</th>
            <th class="wide">Progress</th>
          </tr>
        </thead>
        <tbody>
          {instances.map((one) => (
            <tr key={one.id}>
              <th scope="row">{one.id}</th>
              <td>
                <State state={one.state} />
              </td>
              <td class="end">{number(one.sessions ?? one.pinned)}</td>
              <td class="end">{percent(one.share ?? 0)}</td>
              <td>
                <Progress instance={one} now={snapshot.at} drain={snapshot.drains[name]} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </Card>
  );
}

function Progress({
  instance,
  now,
  drain,
}: {
  instance: InstanceStatus;
  now: number;
  drain: number | undefined;
}): VNode {
  const { leaveBy, pinned, warm, since, state } = instance;
  if (leaveBy !== undefined) {
    const left = Math.max(0, leaveBy - now);
    return (
      <span class="progress">
        <Bar share={1 - left / (drain ?? leaveBy - since)} isHatched />
        {pinned !== undefined && `${counted(pinned, 'user')} left, `}stops within {duration(left)}
      </span>
    );
  }
  if (warm === undefined)
    return (
      <span class="dim">
        {state} for {duration(Math.max(0, now - since))}
      </span>
    );
  return (
    <span class="progress">
      <Bar share={warm} /> warming up
    </span>
  );
}
