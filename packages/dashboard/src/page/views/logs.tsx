/** Follows the logs, and filters them by source and text. */
import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { messageOf } from '@holdfast/base';
import { counted } from '@holdfast/base/text';
import { matchesSearch, SHOWN_LINES } from '../../log-search.ts';
import type { LogBatch, LogSearch, NumberedLine, Snapshot } from '../../view.ts';
import { request, usePoll } from '../api.ts';
import { useKept } from '../kept-state.ts';
import { Card, Choice, Empty, Failure, Loading } from '../parts.tsx';
import type { ViewProps } from '../view-props.ts';

const KEPT_LINES = 5_000;
// oxlint-disable-next-line no-control-regex -- Programs colour their output for terminals.
const COLOUR_CODES = /\u001B\[[\d;]*m/g;

export function Logs({ snapshot }: ViewProps): VNode {
  const [about, setAbout] = useKept('log-source');
  const [search, setSearch] = useKept('log-search');
  /** The search for which older lines were requested. */
  const [older, setOlder] = useState<string>();
  const isOlder = older === search;
  const submit = (event: Event): void => {
    event.preventDefault();
    setOlder(isOlder ? undefined : search);
  };
  return (
    <Card title="Logs">
      <form class="toolbar" onSubmit={submit}>
        <input
          type="search"
          aria-label="Search the logs"
          placeholder="Search"
          value={search}
          onInput={(event) => setSearch(event.currentTarget.value)}
        />
        <Choice
          label="Source"
          all="All sources"
          options={[...new Set([...sourcesOf(snapshot), about])].filter(Boolean)}
          value={about}
          onChange={setAbout}
        />
        <button>{isOlder ? 'Follow new lines' : 'Load older lines'}</button>
      </form>
      {isOlder ? (
        <Older key={about} about={about} search={search} />
      ) : (
        <Live key={about} about={about} search={search} />
      )}
    </Card>
  );
}

interface SearchProps {
  readonly about: string;
  readonly search: string;
}

function Live({ about, search }: SearchProps): VNode {
  const { value: batch, error } = usePoll<LogBatch>(about, 500, (last) => readOn(about, last));
  const lines = useMemo(() => batch?.lines.filter((line) => matchesSearch(line, search)), [batch, search]);
  const note = `${lines?.length} of the ${counted(batch?.lines.length ?? 0, 'recent line')}. New lines appear as they are written.`;
  return <Result lines={lines} error={error} note={note} />;
}

function Older({ about, search }: SearchProps): VNode {
  const [{ found, error }, setResult] = useState<{ found?: LogSearch; error?: string }>({});
  useEffect(() => {
    request<LogSearch>('logs/search', { about, search }).then(
      (result) => setResult({ found: result }),
      (failure: unknown) => setResult({ error: messageOf(failure) }),
    );
  }, []);
  const note = `${found?.matches} of the last ${counted(found?.searched ?? 0, 'line')}. For more, use holdfast logs --lines.`;
  return <Result lines={found?.lines} error={error} note={note} />;
}

interface ResultProps {
  readonly lines: readonly NumberedLine[] | undefined;
  readonly error: string | undefined;
  readonly note: string;
}

function Result({ lines, error, note }: ResultProps): VNode {
  return (
    <>
      <Failure error={error} />
      {lines === undefined && error === undefined && <Loading />}
      {lines && <p class="dim log-note">{note}</p>}
      {lines && <Lines lines={lines} />}
    </>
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
function Lines({ lines }: { lines: readonly NumberedLine[] }): VNode {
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
      {lines.length === 0 && <Empty title="None of these lines matches" />}
      {lines.slice(-SHOWN_LINES).map(({ number, id, text }) => (
        <div key={number} class="line">
          <span>{id}</span>
          <span>{text.replaceAll(COLOUR_CODES, '')}</span>
        </div>
      ))}
    </div>
  );
}
