/** The statements by their total time, and those that the last release has slowed down. */
import { Fragment, type VNode } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { counted, duration } from '@holdfast/base/text';
import type { Performance } from '@holdfast/sql-proxy/statistics';
import type { Queries, Query, Snapshot } from '../../view.ts';
import { request, usePoll } from '../api.ts';
import { clock, number } from '../format.ts';
import { keep, useKept } from '../kept-state.ts';
import { Card, Choice, Empty, Failure, Loading, State } from '../parts.tsx';
import type { ViewProps } from '../view-props.ts';

const SLOWER_SHOWN = 3;

const rowOf = ({ id, service, version }: Query): string => `${id} ${service} ${version}`;
const ms = (value: number): string => `${number(value)}\u00A0ms`;
const rows = ({ rowsExamined, isEstimated }: Performance): string =>
  `${isEstimated === true ? '~' : ''}${number(rowsExamined)}`;

export function hasOwnDatabase({ status }: Snapshot): boolean {
  return !['none', 'external'].includes(status.database.topology);
}

export function QueriesView({ snapshot }: ViewProps): VNode {
  if (hasOwnDatabase(snapshot)) return <Ranking snapshot={snapshot} />;
  return (
    <Card title="Queries">
      <Empty title="Holdfast runs no database for this application">So it does not see any statements.</Empty>
    </Card>
  );
}

function Ranking({ snapshot }: { snapshot: Snapshot }): VNode {
  const [service, setService] = useKept('query-service');
  const [open, setOpen] = useKept('query');
  const { value, error } = usePoll('queries', 5_000, () => request<Queries>('queries'));
  const all = value?.queries ?? [];
  const names = [
    ...new Set([...snapshot.status.services.map(({ name }) => name), ...all.map((one) => one.service)]),
  ];
  const queries = all.filter((one) => service === '' || one.service === service);
  const choice = (
    <Choice label="Service" all="All services" options={names} value={service} onChange={setService} />
  );
  const choose = (query: Query): void => {
    setOpen(rowOf(query));
    setService('');
  };
  return (
    <>
      <SlowerList slower={value?.slower ?? []} onChoose={choose} />
      <Card title="Statements by total time" aside={choice}>
        <Failure error={error} />
        {value === undefined && error === undefined && <Loading />}
        {value && queries.length === 0 && (
          <Empty title="No statement has been recorded yet">
            They appear a few seconds after they have run.
          </Empty>
        )}
        {value && queries.length > 0 && (
          <>
            <p class="inset dim">
              {counted(value.statements, 'statement')} of all services took {duration(value.time)} since{' '}
              {clock(value.from)}. Choose one to see its plan.
            </p>
            <Table queries={queries} open={open} setOpen={setOpen} />
          </>
        )}
      </Card>
    </>
  );
}

interface TableProps {
  readonly queries: readonly Query[];
  /** The row whose plan is shown. */
  readonly open: string;
  readonly setOpen: (row: string) => void;
}

function Table({ queries, open, setOpen }: TableProps): VNode {
  const plans = useRef<HTMLTableRowElement>(null);
  // A statement that a link has chosen may be far down.
  useEffect(() => {
    plans.current?.scrollIntoView({ block: 'nearest' });
  }, [open]);
  return (
    <table class="queries">
      <thead>
        <tr>
          <th>Statement</th>
          <th class="end">Total</th>
          <th class="end optional">Count</th>
          <th class="end">p95</th>
          <th class="end optional">Rows examined</th>
        </tr>
      </thead>
      <tbody>
        {queries.map((query) => {
          const row = rowOf(query);
          const { statement, service, version, change } = query;
          return (
            <Fragment key={row}>
              <tr data-query={query.id} data-change={change?.kind}>
                <th scope="row">
                  <button
                    class="statement mono"
                    aria-expanded={open === row}
                    onClick={() => setOpen(open === row ? '' : row)}
                  >
                    {statement}
                  </button>
                  <p class="origin dim">
                    {change && <State state={change.kind} />}
                    {[service, version && `version ${version}`, query.spreadText].filter(Boolean).join(' · ')}
                  </p>
                  <ChangeText query={query} />
                </th>
                <td class="end">
                  {query.time < 1_000 ? ms(query.time) : duration(query.time).replace(' ', '\u00A0')}
                </td>
                <td class="end optional">{number(query.count)}</td>
                <td class="end">{ms(query.p95)}</td>
                <td class="end optional">{rows(query)}</td>
              </tr>
              {open === row && (
                <tr class="plans" ref={plans}>
                  <td colSpan={5}>
                    <Plan title="Plan" of={change?.kind === 'slower' ? change.after : query} />
                    {change?.kind === 'slower' && <Plan title="Before the release" of={change.before} />}
                  </td>
                </tr>
              )}
            </Fragment>
          );
        })}
      </tbody>
    </table>
  );
}

/** The word `slower` is beside it already. */
function ChangeText({ query: { change, changeText = '' } }: { query: Query }): VNode | null {
  return change?.kind === 'slower' ? <p class="change">{changeText.replace(/^slower: /, '')}</p> : null;
}

function Plan({ title, of }: { title: string; of: Performance }): VNode {
  const { plan = [], count, p50, rowsExamined } = of;
  const facts = [
    counted(count, 'execution'),
    `median ${ms(p50)}`,
    rowsExamined !== undefined && `${rows(of)} ${rowsExamined === 1 ? 'row' : 'rows'} examined`,
  ];
  return (
    <div class="plan" data-plan={title}>
      <p>
        <strong>{title}</strong> <span class="dim">{facts.filter(Boolean).join(' · ')}</span>
      </p>
      {plan.length === 0 && <p class="dim">No plan has been sampled for it.</p>}
      <ol>
        {plan.map(({ table, type, key, rows: estimate, extra }, index) => (
          <li key={index} class="mono">
            <strong>{table}</strong>:{' '}
            <span class={type === 'ALL' ? 'warn' : ''}>{type === 'ALL' ? 'full scan' : type}</span>
            {[key && `index ${key}`, `estimated rows: ${number(estimate)}`, extra]
              .filter(Boolean)
              .map((text) => `, ${text}`)}
          </li>
        ))}
      </ol>
    </div>
  );
}

/** The overview's way to the statements that a release has slowed down. */
export function SlowerStatements(): VNode {
  const { value } = usePoll('queries', 5_000, () => request<Queries>('queries'));
  const choose = (query: Query): void => {
    keep('query', rowOf(query));
    keep('query-service', '');
  };
  return <SlowerList slower={value?.slower ?? []} onChoose={choose} />;
}

function SlowerList({
  slower,
  onChoose,
}: {
  slower: readonly Query[];
  onChoose: (query: Query) => void;
}): VNode | null {
  if (slower.length === 0) return null;
  return (
    <Card title={`${counted(slower.length, 'statement is', 'statements are')} slower since the last release`}>
      <ul class="problems rows">
        {slower.slice(0, SLOWER_SHOWN).map((query) => (
          <li key={rowOf(query)} data-slower={query.id}>
            <State state="slower" />
            <strong>{query.service}</strong>
            <div class="reason">
              <p class="mono statement">{query.statement}</p>
              <ChangeText query={query} />
            </div>
            <a href="#queries" onClick={() => onChoose(query)}>
              Show its plan
            </a>
          </li>
        ))}
      </ul>
    </Card>
  );
}
