/** The frame of the page: navigation, the connection's state, and the chosen view. */
import { render, type VNode } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { duration } from '@holdfast/base/text';
import { overallState } from '../summary.ts';
import type { Action, Snapshot } from '../view.ts';
import { ActionDialog } from './action-dialog.tsx';
import { request, usePoll } from './api.ts';
import { clock, dateAndTime } from './format.ts';
import { Loading, State } from './parts.tsx';
import { OutageBanner } from './problems.tsx';
import type { ViewProps } from './view-props.ts';
import { Database } from './views/database.tsx';
import { Logs } from './views/logs.tsx';
import { Overview } from './views/overview.tsx';
import { QueriesView } from './views/queries.tsx';
import { Sessions } from './views/sessions.tsx';
import { TrafficView } from './views/traffic.tsx';

interface View {
  readonly name: string;
  readonly Content: (props: ViewProps) => VNode;
}

const FIRST: View = { name: 'Overview', Content: Overview };
const VIEWS: readonly View[] = [
  FIRST,
  { name: 'Traffic', Content: TrafficView },
  { name: 'Sessions', Content: Sessions },
  { name: 'Database', Content: Database },
  { name: 'Logs', Content: Logs },
  { name: 'Queries', Content: QueriesView },
];
const hashOf = ({ name }: View): string => `#${name.toLowerCase()}`;

/** The view is in the URL's fragment, and the keys 1 to 6 change it. */
function useView(): View {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    addEventListener('hashchange', () => setHash(location.hash));
    addEventListener('keydown', ({ key, target, ctrlKey, metaKey, altKey }) => {
      const view = VIEWS[Number(key) - 1];
      const isTyping = target instanceof Element && target.closest('input, select, dialog') !== null;
      if (view !== undefined && !(isTyping || ctrlKey || metaKey || altKey)) location.hash = hashOf(view);
    });
  }, []);
  return VIEWS.find((view) => hashOf(view) === hash) ?? FIRST;
}

/** How long the result of an action is shown, in ms. */
const CONFIRMATION_TIME = 15_000;

function Page(): VNode {
  const view = useView();
  const { value: snapshot, error } = usePoll('snapshot', 1_000, () => request<Snapshot>('snapshot'));
  const [action, setAction] = useState<Action>();
  const [confirmation, setConfirmation] = useState('');
  useEffect(() => {
    const timer = setTimeout(() => setConfirmation(''), CONFIRMATION_TIME);
    return () => clearTimeout(timer);
  }, [confirmation]);
  const name = snapshot?.status.name ?? 'Holdfast';
  useEffect(() => {
    document.title = `${view.name} · ${name}`;
  }, [view, name]);
  const propose = snapshot?.allowsActions === true && error === undefined ? setAction : undefined;
  return (
    <>
      <header class="top">
        <img src="icon.svg" alt="" width="28" height="28" />
        <h1>{name}</h1>
        <nav aria-label="Views">
          {VIEWS.map((one) => (
            <a key={one.name} href={hashOf(one)} aria-current={one === view ? 'page' : undefined}>
              {one.name}
            </a>
          ))}
        </nav>
        <Connection snapshot={snapshot} error={error} />
      </header>
      <main>
        <Outage snapshot={snapshot} error={error} />
        {snapshot && (
          <>
            {view !== FIRST && <OutageBanner snapshot={snapshot} />}
            <Maintenance snapshot={snapshot} />
            <view.Content snapshot={snapshot} propose={propose} />
          </>
        )}
        {action && (
          <ActionDialog first={action} onDone={setConfirmation} onClose={() => setAction(undefined)} />
        )}
        <p class="confirmation" role="status">
          {confirmation}
        </p>
      </main>
    </>
  );
}

interface ConnectionProps {
  readonly snapshot: Snapshot | undefined;
  readonly error: string | undefined;
}

function Connection({ snapshot, error }: ConnectionProps): VNode {
  return (
    <div class="connection">
      {snapshot && (
        <span class="dim">
          {snapshot.where} · {snapshot.allowsActions ? 'actions allowed' : 'read-only'}
        </span>
      )}
      {snapshot && <Age snapshot={snapshot} />}
      {snapshot?.status.maintenance && (
        <span class="pill">
          <State state="maintenance" />
        </span>
      )}
      <span class="pill" role="status">
        <State
          state={error === undefined ? (snapshot ? overallState(snapshot) : 'connecting') : 'disconnected'}
        />
      </span>
    </div>
  );
}

/** From this many ms on, the header says how old the state is. */
const WORTH_SAYING = 2_500;

/** It counts on by itself, because a poll may hang. */
function Age({ snapshot }: { snapshot: Snapshot }): VNode | null {
  const received = useMemo(() => performance.now(), [snapshot]);
  const [, setTick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTick((tick) => tick + 1), 1_000);
    return () => clearInterval(timer);
  }, []);
  const age = snapshot.age + performance.now() - received;
  return age < WORTH_SAYING ? null : (
    <span class="age">{age < 10_000 ? `${Math.round(age / 1_000)} s` : duration(age)} old</span>
  );
}

function Maintenance({ snapshot: { status, flags } }: { snapshot: Snapshot }): VNode | null {
  if (status.maintenance === undefined) return null;
  const { since, pending } = status.maintenance;
  return (
    <p class="banner warn-edge">
      <strong>Maintenance is on since {dateAndTime(since)}.</strong>{' '}
      {pending.length === 0
        ? 'Users get the maintenance page, and workers and jobs are held.'
        : `It is not in full effect yet: ${pending.join('; ')}.`}{' '}
      To end it: <code>{`holdfast maintenance off${flags}`}</code>
    </p>
  );
}

function Outage({ snapshot, error }: ConnectionProps): VNode | null {
  if (error === undefined) return snapshot === undefined ? <Loading /> : null;
  return (
    <div class="outage" role="alert">
      <strong>Disconnected</strong>
      <p>{error}</p>
      <p class="dim">
        Trying again every second.{snapshot && ` Below is the state at ${clock(snapshot.at)}.`}
      </p>
    </div>
  );
}

// The token is used up, and does not belong in a bookmark.
history.replaceState(null, '', `${location.pathname}${location.hash}`);
render(<Page />, document.body);
