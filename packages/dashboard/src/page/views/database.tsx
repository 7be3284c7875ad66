/** The database's servers, its failover readiness, the migrations, and what can be restored. */
import type { VNode } from 'preact';
import { siteFacts } from '@holdfast/backup/site';
import { counted, duration, firstLine } from '@holdfast/base/text';
import { comparisonCondition, type MemberStatus } from '@holdfast/engine/status';
import type { ComparisonStatus, Difference, FailoverReadiness } from '@holdfast/mariadb-ha/status';
import type { Snapshot } from '../../view.ts';
import { Connections } from '../connections.tsx';
import { dateAndTime } from '../format.ts';
import { Bar, Card, Empty, Failure, serverState, State } from '../parts.tsx';
import type { ViewProps } from '../view-props.ts';
import { hasOwnDatabase } from './queries.tsx';

export function Database({ snapshot, propose }: ViewProps): VNode {
  const { failover, status } = snapshot;
  if (failover === undefined)
    return (
      <Card title="Database">
        <Empty title="The application has no database">
          To get one, add <code>database: {'{ topology: single }'}</code> to holdfast.yaml.
        </Empty>
      </Card>
    );
  return (
    <>
      <div class="pair">
        <Readiness snapshot={snapshot} failover={failover} />
        {status.backup?.site?.role !== 'replica' && <Migrations snapshot={snapshot} />}
      </div>
      <Servers snapshot={snapshot} propose={propose} />
      {hasOwnDatabase(snapshot) && <Connections propose={propose} />}
      {status.database.comparison && <Comparison comparison={status.database.comparison} now={snapshot.at} />}
      <Backup snapshot={snapshot} />
    </>
  );
}

/** The state is also not `ready` while the topology changes, although the primary serves. */
function isDown({ problems, failover }: Snapshot): boolean {
  return (
    failover?.outage !== undefined ||
    problems.some(({ kind, effect }) => kind === 'database-down' && effect !== undefined)
  );
}

function Readiness({ snapshot, failover }: { snapshot: Snapshot; failover: FailoverReadiness }): VNode {
  const { topology, switchingTo } = snapshot.status.database;
  const safety = failover.isSafe ? 'safe' : 'at risk';
  const readiness = topology !== 'external' && (
    <State state={switchingTo === undefined ? safety : 'switching over'} />
  );
  return (
    <Card
      title={isDown(snapshot) ? 'The database is down' : 'If the primary failed now'}
      aside={isDown(snapshot) ? <State state="down" /> : readiness}
    >
      <p class="lead">{failover.sentence}</p>
    </Card>
  );
}

function Servers({ snapshot, propose }: ViewProps): VNode {
  const { state, topology, problem, members = [] } = snapshot.status.database;
  const hasStandby = members.some((member) => member.id === snapshot.standby && member.state === 'ready');
  const switchover = propose && hasStandby && state === 'ready' && (
    <button onClick={() => propose({ kind: 'switchover' })}>Switch over</button>
  );
  return (
    <Card title={`Servers (${topology})`} aside={switchover}>
      {members.length < 2 && <Failure error={problem} />}
      <Members snapshot={snapshot} />
    </Card>
  );
}

function Members({ snapshot: { status, standby, failover } }: { snapshot: Snapshot }): VNode {
  const { database } = status;
  const members: readonly MemberStatus[] = database.members ?? [
    { id: 'database', role: 'primary', state: database.state, address: database.address ?? '' },
  ];
  return (
    <table>
      <thead>
        <tr>
          <th>Server</th>
          <th>Role</th>
          <th>State</th>
          <th class="end">Lag</th>
          <th class="optional">Position</th>
          <th class="optional">Address</th>
        </tr>
      </thead>
      <tbody>
        {members.map(({ id, role, state, behind, gtid, address, problem = '' }) => (
          <tr key={id} data-member={id} data-role={role}>
            <th scope="row">{id}</th>
            <td>
              <span class={`tag ${role}`}>{id === standby ? 'standby' : role}</span>
            </td>
            <td>
              <State state={serverState(state)} />
              {problem !== '' &&
                members.length > 1 &&
                (state !== 'ready' || failover?.sentence.includes(problem.slice(0, 40)) !== true) && (
                  <p class="reason">{firstLine(problem)}</p>
                )}
            </td>
            <td class="end">{role === 'primary' || behind === undefined ? '–' : `${behind} s`}</td>
            <td class="optional mono">{gtid}</td>
            <td class="optional mono">{address}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function Migrations({ snapshot: { status } }: { snapshot: Snapshot }): VNode {
  const { state, applied, pending, problem, contract } = status.migrations;
  const progress = status.waiting.find(({ part, reason }) => part === 'migrations' && reason !== problem);
  const total = applied + pending;
  return (
    <Card title="Migrations" aside={<State state={state} />}>
      {state === 'none' && <p class="lead">The application has no migrations.</p>}
      {total > 0 && (
        <p class="lead progress">
          <Bar share={applied / total} /> {applied} of {counted(total, 'file')} applied
        </p>
      )}
      {progress && <p class="inset">{progress.reason}</p>}
      {contract && (
        <p class="inset">
          Contract <State state={contract.state} /> {contract.files.join(', ')}
          <br />
          <span class="dim">{contract.reason}</span>
        </p>
      )}
      <Failure error={problem} />
    </Card>
  );
}

function Backup({ snapshot }: { snapshot: Snapshot }): VNode {
  const { backup } = snapshot.status;
  const { at: now, unsavedKey } = snapshot;
  const site = backup?.site?.role === 'replica' ? backup.site : undefined;
  return (
    <Card
      title={site ? 'Replica site' : 'Restorable window'}
      aside={backup && <State state={backup.state} />}
    >
      <Failure error={backup?.problem} />
      {site ? <Facts facts={siteFacts(site, now)} /> : <Restorable snapshot={snapshot} />}
      {unsavedKey !== undefined && (
        <p class="inset">
          <State state="warning" /> {unsavedKey}
        </p>
      )}
    </Card>
  );
}

function Restorable({ snapshot: { status, at: now, restore, flags } }: { snapshot: Snapshot }): VNode {
  const { backup } = status;
  if (backup === undefined)
    return (
      <Empty title="The database is not backed up">
        To turn that on, add <code>backup: {'{ to: ../NAME-backups }'}</code> to holdfast.yaml.
      </Empty>
    );
  const { from, until, lastBase, verified, gap } = backup;
  if (from === undefined || until === undefined || restore === undefined)
    return <Empty title="Nothing can be restored yet">{backup.progress}</Empty>;
  const place = (at: number): string =>
    `${Math.max(0, Math.min(100, (100 * (at - from)) / Math.max(1, now - from)))}%`;
  const ago = (at: number): string => `${duration(Math.max(0, now - at))} ago`;
  const when = (at: number | undefined): string =>
    at === undefined ? 'never' : `${dateAndTime(at)}, ${ago(at)}`;
  const facts = {
    'Oldest point': ago(from),
    'Newest point': ago(until),
    '◆ Last base backup': when(lastBase),
    'Last verified restore': when(verified),
    ...(gap === undefined ? {} : { Gap: gap }),
  };
  return (
    <>
      <div class="window">
        <div class="track hatched" aria-hidden="true">
          <span style={{ width: place(until) }} />
          {lastBase !== undefined && <i style={{ left: place(lastBase) }} />}
        </div>
        <div class="row">
          <span>
            From <code>{restore.from}</code>
          </span>
          <span class="end">
            to <code>{restore.until}</code>
          </span>
        </div>
      </div>
      <Facts facts={Object.entries(facts)} />
      <p class="inset">
        To go back to a time in this window: <code>{`holdfast restore --to TIME${flags}`}</code>
      </p>
    </>
  );
}

function Facts({ facts }: { facts: readonly (readonly [string, string])[] }): VNode {
  return (
    <dl class="facts">
      {facts.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** Whether the database's servers have the same data, and where they differ. */
function Comparison({ comparison, now }: { comparison: ComparisonStatus; now: number }): VNode {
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
          <Bar share={progress.done / progress.total} /> {progress.done} of {counted(progress.total, 'table')}{' '}
          compared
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
