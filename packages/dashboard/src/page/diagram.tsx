/** The application from left to right: routes, services with their instances, the data, and its copies. */
import { Fragment, type ComponentChildren, type VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { BackupStatus } from '@holdfast/backup/status';
import { duration } from '@holdfast/base/text';
import {
  instanceState,
  readyText,
  type InstanceStatus,
  type MemberStatus,
  type ServiceStatus,
} from '@holdfast/engine/status';
import type { Snapshot } from '../view.ts';
import { databaseState, serverState, Shape, State, toneOf, wordOf } from './parts.tsx';
import type { ViewProps } from './view-props.ts';

/** A service with more instances shows the ready ones as shapes without names. */
const NAMED_INSTANCES = 6;
/** With more services the columns start at the top, because their middle would be far down the page. */
const CENTRED_SERVICES = 4;

/** Lines that climb more px than this share one vertical trunk, because many long curves would be a blur. */
const LONGEST_CURVE = 220;

interface Wire {
  readonly from: string;
  readonly to: string;
  readonly kind?: 'faint' | 'copy' | 'broken';
}

export function Diagram({ snapshot, propose }: ViewProps): VNode {
  const { routes, status } = snapshot;
  return (
    <div class={`diagram ${status.services.length > CENTRED_SERVICES ? 'tall' : ''}`}>
      <Wires wires={wiresOf(snapshot)} />
      <div class="services">
        <h3>Routes</h3>
        <h3>Services</h3>
        {status.services.map((service) => (
          <Fragment key={service.name}>
            <div class="routes">
              {routes
                .filter((route) => route.service === service.name)
                .map(({ match }) => (
                  <div key={match} class="node route mono" data-node={`route ${match}`}>
                    {match}
                  </div>
                ))}
            </div>
            <Service service={service} propose={propose} />
          </Fragment>
        ))}
      </div>
      <Data snapshot={snapshot} />
      <Copies snapshot={snapshot} />
    </div>
  );
}

function replicasOf({ status }: Snapshot): readonly MemberStatus[] {
  const { members = [] } = status.database;
  return members.length < 2 ? [] : members.filter(({ role }) => role !== 'primary');
}

/** A wire to a node that the application does not have is not drawn. */
function wiresOf(snapshot: Snapshot): Wire[] {
  const copy = (to: string, state = ''): Wire => ({
    from: 'database',
    to,
    kind: toneOf(state) === 'bad' ? 'broken' : 'copy',
  });
  return [
    ...snapshot.routes.map(({ match, service }) => ({ from: `route ${match}`, to: `service ${service}` })),
    ...snapshot.status.services.flatMap(({ name }): Wire[] => [
      { from: `service ${name}`, to: 'ledger', kind: 'faint' },
      { from: `service ${name}`, to: 'database' },
    ]),
    { from: 'ledger', to: 'database' },
    ...replicasOf(snapshot).map(({ id, state }) => copy(`member ${id}`, serverState(state))),
    copy('backup', snapshot.status.backup?.state),
  ];
}

function Column({ title, children }: { title: string; children: ComponentChildren }): VNode {
  return (
    <div class="column">
      <h3>{title}</h3>
      <div>{children}</div>
    </div>
  );
}

interface NodeProps {
  readonly id: string;
  readonly name: string;
  readonly state: string;
  readonly detail: string;
  readonly children?: ComponentChildren;
}

function Node({ id, name, state, detail, children }: NodeProps): VNode {
  return (
    <div class={`node is-${toneOf(state)}`} data-node={id}>
      <div class="row">
        <strong>{name}</strong>
        <State state={state} />
      </div>
      <p class="dim">{detail}</p>
      {children}
    </div>
  );
}

function Service({ service, propose }: { service: ServiceStatus; propose: ViewProps['propose'] }): VNode {
  const { name, ready, wanted, stateful, instances, rollout } = service;
  const fresh = rollout?.preview === undefined ? [] : rollout.canary.instances;
  const isSettled =
    ready >= wanted && fresh.length === 0 && instances.every(({ state }) => state === 'ready');
  const unsettled = instances.some(({ failed }) => failed) ? 'failing' : 'changing';
  const detail = `${service.held === undefined ? readyText(service) : `held, because ${service.held}`} · ${stateful ? 'stateful' : 'stateless'}`;
  return (
    <Node id={`service ${name}`} name={name} state={isSettled ? 'ready' : unsettled} detail={detail}>
      <ul class="instances">
        {instances.map((one) => (
          <Instance
            key={one.id}
            instance={one}
            isNamed={instances.length <= NAMED_INSTANCES}
            isNew={fresh.includes(one.id)}
          />
        ))}
      </ul>
      {propose && (
        <div class="actions">
          <button
            aria-label={`Scale ${name}`}
            onClick={() => propose({ kind: 'scale', service: name, count: wanted + 1 })}
          >
            Scale
          </button>
          <button aria-label={`Restart ${name}`} onClick={() => propose({ kind: 'restart', service: name })}>
            Restart
          </button>
        </div>
      )}
    </Node>
  );
}

interface InstanceProps {
  readonly instance: InstanceStatus;
  readonly isNamed: boolean;
  /** It runs the canary's version. */
  readonly isNew: boolean;
}

function Instance({ instance, isNamed, isNew }: InstanceProps): VNode {
  const { id, address, node } = instance;
  const state = instanceState(instance);
  const isReady = state === 'ready';
  return (
    <li title={[id, address, node].filter(Boolean).join(' · ')} data-instance={id} data-state={state}>
      <Shape state={state} />
      <span class={isNamed || !isReady ? '' : 'unseen'}>{id}</span>
      <span class={isReady ? 'unseen' : `state ${toneOf(state)}`}>{wordOf(state)}</span>
      {isNew && <strong class="new">new</strong>}
    </li>
  );
}

function Data({ snapshot: { status, problems } }: { snapshot: Snapshot }): VNode {
  const { database, ledger } = status;
  const isDown = problems.some(({ kind, severity }) => kind === 'database-down' && severity === 'failing');
  const { members = [] } = database;
  const primary = members.find(({ role }) => role === 'primary');
  const role = members.length > 1 ? 'no primary' : 'MariaDB';
  const detail = `${primary === undefined ? role : 'primary'} · ${database.topology}`;
  return (
    <Column title="Data">
      {ledger && <Node id="ledger" name="ledger" state={ledger.state} detail="orders transactions" />}
      {database.topology === 'none' ? (
        <p class="dim">No database</p>
      ) : (
        <Node
          id="database"
          name={primary?.id ?? 'database'}
          state={isDown ? 'down' : databaseState(database)}
          detail={detail}
        />
      )}
    </Column>
  );
}

function Copies({ snapshot }: { snapshot: Snapshot }): VNode {
  const { backup } = snapshot.status;
  const reach = reachOf(backup, snapshot.at);
  return (
    <Column title="Copies">
      {replicasOf(snapshot).map(({ id, state, behind }) => {
        const role = id === snapshot.standby ? 'standby' : 'replica';
        const lag = behind === undefined ? '' : ` · ${behind} s behind`;
        return (
          <Node key={id} id={`member ${id}`} name={id} state={serverState(state)} detail={`${role}${lag}`} />
        );
      })}
      {backup ? (
        <Node id="backup" name="backup" state={backup.state} detail={reach} />
      ) : (
        <p class="dim">No backup</p>
      )}
    </Column>
  );
}

function reachOf(backup: BackupStatus | undefined, now: number): string {
  const { site, from, until } = backup ?? {};
  if (site?.role === 'replica') return `replica site, ${site.state}`;
  if (from === undefined || until === undefined) return 'nothing to restore yet';
  const ago = (at: number): string => duration(Math.max(0, now - at));
  return `reaches back ${ago(from)} · newest data ${ago(until)} old`;
}

/** Draws lines between the elements with a `data-node` in its parent, wherever the layout has put them. */
function Wires({ wires }: { wires: readonly Wire[] }): VNode {
  const svg = useRef<SVGSVGElement>(null);
  const [paths, setPaths] = useState<readonly { line: string; kind: string }[]>([]);
  useLayoutEffect(() => {
    const frame = svg.current?.parentElement;
    if (!frame) return undefined;
    // An observer also reports once at the start, after the layout.
    const observer = new ResizeObserver(() => setPaths(measure(frame, wires)));
    observer.observe(frame);
    return () => observer.disconnect();
  }, [wires]);
  return (
    <svg ref={svg} class="wires" aria-hidden="true">
      <marker id="arrow" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="5" markerHeight="5" orient="auto">
        <polygon points="0,0 8,4 0,8" />
      </marker>
      {paths.map(({ line, kind }, index) => (
        <path key={index} d={line} class={kind} marker-end="url(#arrow)" />
      ))}
    </svg>
  );
}

function measure(frame: HTMLElement, wires: readonly Wire[]): { line: string; kind: string }[] {
  const { x, y } = frame.getBoundingClientRect();
  const boxes = new Map<string | undefined, DOMRect>();
  for (const node of frame.querySelectorAll<HTMLElement>('[data-node]')) {
    const box = node.getBoundingClientRect();
    boxes.set(node.dataset['node'], new DOMRect(box.x - x, box.y - y, box.width, box.height));
  }
  return wires.flatMap(({ from, to, kind = '' }) => {
    const a = boxes.get(from);
    const b = boxes.get(to);
    return a && b ? [{ line: lineBetween(a, b), kind }] : [];
  });
}

function lineBetween(a: DOMRect, b: DOMRect): string {
  if (b.left < a.right) return `M${a.left + a.width / 2} ${a.bottom}V${b.top - 1}`;
  const start = a.top + a.height / 2;
  const end = b.top + b.height / 2;
  const middle = (a.right + b.left) / 2;
  if (start - end > LONGEST_CURVE)
    return `M${a.right} ${start}H${middle - 10}q10 0 10-10V${end + 10}q0-10 10-10H${b.left - 1}`;
  return `M${a.right} ${start}C${middle} ${start} ${middle - 6} ${end} ${b.left - 7} ${end}h6`;
}
