/** Who blocks whom in the database, as `holdfast database top` shows it. */
import type { VNode } from 'preact';
import { counted, duration, listed } from '@holdfast/base/text';
import type { Top, TopConnection } from '@holdfast/client/database';
import { request, usePoll } from './api.ts';
import { Card, Failure, Loading, State } from './parts.tsx';
import type { ViewProps } from './view-props.ts';

const SHOWN = 30;
/** A connection that blocks nobody is shown once it is this many ms old, because shorter ones would only flicker. */
const LONG = 1_000;

const ageOf = ({ time, transaction }: TopConnection): number => Math.max(time, transaction?.time ?? 0);

export function Connections({ propose }: Pick<ViewProps, 'propose'>): VNode {
  const { value: top, error } = usePoll('top', 2_000, () => request<Top>('top'));
  // Old connections must not be offered for a kill while the servers cannot be asked.
  const current = error === undefined ? top : undefined;
  const blocked = current?.connections.filter(({ waitsFor }) => waitsFor !== undefined).length ?? 0;
  return (
    <Card
      title="Blocked and long-running connections"
      aside={blocked > 0 && <strong class="bad">{blocked} blocked</strong>}
    >
      <Failure error={error} />
      {current ? <List top={current} propose={propose} /> : error === undefined && <Loading />}
    </Card>
  );
}

function List({ top, propose }: Pick<ViewProps, 'propose'> & { top: Top }): VNode {
  const shown = top.connections.filter(
    (one) => one.blocks.length > 0 || one.waitsFor !== undefined || ageOf(one) >= LONG,
  );
  return (
    <>
      {shown.length === 0 && (
        <p class="inset dim">No connection waits for a lock, or has been busy for more than a second.</p>
      )}
      <ul class="connections rows">
        {shown.slice(0, SHOWN).map((one) => (
          <Connection key={one.id} connection={one} propose={propose} />
        ))}
      </ul>
      {shown.length > SHOWN && <p class="inset dim">And {shown.length - SHOWN} more.</p>}
      {top.unreachable.map(({ server, reason }) => (
        <Failure key={server} error={`${server} is left out: ${reason}`} />
      ))}
    </>
  );
}

function Connection({
  connection,
  propose,
}: Pick<ViewProps, 'propose'> & { connection: TopConnection }): VNode {
  const { id, owner, instance, state, statement, waitsFor, blocks, blocksInAll, isInternal } = connection;
  const role = waitsFor === undefined ? (blocks.length > 0 ? 'blocking' : 'busy') : 'blocked';
  const indirect = blocksInAll > blocks.length ? [`${blocksInAll - blocks.length} further back`] : [];
  return (
    <li data-connection={id} data-role={role}>
      <State state={role} />
      <span>
        <strong>{instance ?? owner}</strong> <span class="dim">{id}</span>
      </span>
      <div class="reason">
        <p>
          {waitsFor
            ? `Waits for ${waitsFor.lock}${waitsFor.holders.length > 0 ? `, held by ${listed(waitsFor.holders)}` : ''}`
            : state}
          <span class="dim"> · {duration(ageOf(connection))}</span>
          {blocks.length > 0 &&
            ` · blocks ${counted(blocksInAll, 'connection')}: ${listed([...blocks, ...indirect])}`}
        </p>
        {statement !== '' && <p class="mono statement">{statement}</p>}
      </div>
      {propose && !isInternal && (
        <button class="danger" aria-label={`Kill ${id}`} onClick={() => propose({ kind: 'kill', id })}>
          Kill
        </button>
      )}
    </li>
  );
}
