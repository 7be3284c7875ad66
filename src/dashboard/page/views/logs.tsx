/** Follows the logs, and filters them by source and text. */
import type { VNode } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { LogBatch, NumberedLine, Snapshot } from '../../view.ts';
import { request, usePoll } from '../api.ts';
import { Card, Choice, Empty, Failure, Loading } from '../parts.tsx';
import type { ViewProps } from '../view-props.ts';

const KEPT_LINES = 5_000;
const SHOWN_LINES = 1_000;
// oxlint-disable-next-line no-control-regex -- Programs colour their output for terminals.
const COLOUR_CODES = /\u001B\[[\d;]*m/g;

export function Logs({ snapshot }: ViewProps): VNode {
  const [about, setAbout] = useState('');
  const [search, setSearch] = useState('');
  const { value: batch, error } = usePoll<LogBatch>(about, 500, (last) => readOn(about, last));
  const lines = useMemo(() => {
    const wanted = search.toLowerCase();
    return batch?.lines.filter(({ id, text }) => `${id} ${text}`.toLowerCase().includes(wanted));
  }, [batch, search]);
  const count = lines && batch && (
    <span class="dim">
      {lines.length} of {batch.lines.length} lines
    </span>
  );
  return (
    <Card title="Logs" aside={count}>
      <div class="toolbar">
        <input
          type="search"
          aria-label="Search the logs"
          placeholder="Search"
          onInput={(event) => setSearch(event.currentTarget.value)}
        />
        <Choice
          label="Source"
          all="All sources"
          options={sourcesOf(snapshot)}
          value={about}
          onChange={setAbout}
        />
      </div>
      <Failure error={error} />
      {lines ? (
        <Lines key={about} lines={lines} isSearch={search !== ''} />
      ) : (
        error === undefined && <Loading />
      )}
    </Card>
  );
}

async function readOn(about: string, last: LogBatch | undefined): Promise<LogBatch> {
  const after = last?.lines.at(-1)?.number ?? 0;
  const next = await request<LogBatch>(`logs?about=${encodeURIComponent(about)}&after=${after}`);
  if (next.first !== last?.first) return next;
  return next.lines.length === 0
    ? last
    : { ...next, lines: [...last.lines, ...next.lines].slice(-KEPT_LINES) };
}

function sourcesOf({ status }: Snapshot): string[] {
  const { services, jobs = [], database, ledger, backup } = status;
  const hasServer = !['none', 'external'].includes(database.topology);
  const components = [
    hasServer && 'database',
    ledger && 'ledger',
    backup && 'backup',
    'router',
    'controller',
  ];
  return [
    ...[...services, ...jobs].map(({ name }) => name),
    ...components.filter((name) => typeof name === 'string'),
  ];
}

/** The view follows new lines unless the reader has scrolled up. */
function Lines({ lines, isSearch }: { lines: readonly NumberedLine[]; isSearch: boolean }): VNode {
  const frame = useRef<HTMLDivElement>(null);
  const isFollowing = useRef(true);
  useLayoutEffect(() => {
    if (isFollowing.current) frame.current?.scrollTo(0, frame.current.scrollHeight);
  }, [lines]);
  return (
    <div
      class="log"
      ref={frame}
      role="log"
      aria-label="Log lines"
      aria-live="off"
      tabIndex={0}
      onScroll={({ currentTarget: { scrollHeight, scrollTop, clientHeight } }) => {
        isFollowing.current = scrollHeight - scrollTop - clientHeight < 30;
      }}
    >
      {lines.length === 0 && (
        <Empty title={isSearch ? 'No line matches' : 'No lines yet'}>
          New lines appear as they are written.
        </Empty>
      )}
      {lines.slice(-SHOWN_LINES).map(({ number, id, text }) => (
        <div key={number} class="line">
          <span>{id}</span>
          <span>{text.replaceAll(COLOUR_CODES, '')}</span>
        </div>
      ))}
    </div>
  );
}
