/** Whether the database's servers have the same data, and where they differ. */
import type { VNode } from 'preact';
import { duration } from '../../../base/format.ts';
import { comparisonCondition } from '../../../controller/comparison-condition.ts';
import type { ComparisonStatus, Difference } from '../../../database/verify/comparison-status.ts';
import { Bar, Card, State } from '../parts.tsx';

export function Comparison({ comparison, now }: { comparison: ComparisonStatus; now: number }): VNode {
  const { state, comparedAt, progress, differences, repairing, repaired = [], skipped = [] } = comparison;
  const ago = (at: number): string => `${duration(Math.max(0, now - at))} ago`;
  const facts = [
    ['All tables compared', comparedAt === undefined ? 'never' : ago(comparedAt)],
    ...(repairing === undefined ? [] : [['Being re-cloned', repairing]]),
    ...repaired.map(({ server, kept, at }) => [
      `${server} re-cloned`,
      `${ago(at)}; its former data is in ${kept}`,
    ]),
    ...skipped.map(({ table, reason }) => [`${table} not compared`, reason]),
  ];
  return (
    <Card title="Comparison of the servers" aside={<State state={state} />}>
      <p class="lead">{comparisonCondition(comparison).message}</p>
      {progress && progress.total > 0 && (
        <p class="lead progress">
          <Bar share={progress.done / progress.total} /> {progress.done} of {progress.total} tables compared
        </p>
      )}
      {differences.length > 0 && <Differences differences={differences} />}
      <dl class="facts">
        {facts.map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
    </Card>
  );
}

function Differences({ differences }: { differences: readonly Difference[] }): VNode {
  return (
    <table>
      <thead>
        <tr>
          <th>Server</th>
          <th>Table</th>
          <th>Differs in</th>
        </tr>
      </thead>
      <tbody>
        {differences.map(({ server, table, kind, range }) => (
          <tr key={JSON.stringify([server, table, kind, range])}>
            <th scope="row">{server}</th>
            <td class="mono">{table}</td>
            <td>{range === undefined ? kind : `${kind}: ${range}`}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
