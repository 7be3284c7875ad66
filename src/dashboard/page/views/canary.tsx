/** A canary's step, with the figures of both versions side by side. */
import type { VNode } from 'preact';
import type { ServiceStatus } from '../../../platform/status.ts';
import { number, percent } from '../format.ts';
import { Card } from '../parts.tsx';

export function Canary({ service: { name, rollout } }: { service: ServiceStatus }): VNode | null {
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
