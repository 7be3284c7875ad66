/** The frame of the page: navigation, the connection's state, and the chosen view. */
import { render, type VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Action, Snapshot } from '../view.ts';
import { ActionDialog } from './action-dialog.tsx';
import { request, usePoll } from './api.ts';
import { clock } from './format.ts';
import { Loading, State } from './parts.tsx';
import type { ViewProps } from './view-props.ts';
import { Database } from './views/database.tsx';
import { Logs } from './views/logs.tsx';
import { Overview } from './views/overview.tsx';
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
];
const hashOf = ({ name }: View): string => `#${name.toLowerCase()}`;

/** The view is in the URL's fragment, and the keys 1 to 5 change it. */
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

function Page(): VNode {
  const view = useView();
  const { value: snapshot, error } = usePoll('snapshot', 1_000, () => request<Snapshot>('snapshot'));
  const [action, setAction] = useState<Action>();
  const name = snapshot?.status.name ?? 'Holdfast';
  useEffect(() => void (document.title = `${view.name} · ${name}`), [view, name]);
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
        {snapshot && <view.Content snapshot={snapshot} propose={propose} />}
        {action && <ActionDialog first={action} onClose={() => setAction(undefined)} />}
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
      <span class="pill" role="status">
        <State state={error === undefined ? (snapshot?.status.state ?? 'connecting') : 'disconnected'} />
      </span>
    </div>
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
