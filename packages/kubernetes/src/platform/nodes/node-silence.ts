/**
 * Decides which nodes are silent, from rounds of probes of their pods. Kubernetes takes 50 s to notice that. Pure.
 *
 * Invariants:
 * - No answer depends on the application or the database. It comes from a process of Holdfast, or from the node's kernel.
 * - Only a node that has answered before can fall silent. A new firewall looks like a dead node, which node-verdicts.ts tells apart.
 * - One process that hangs makes no node silent. Unless it has two of Holdfast's, an answer from its kernel is enough.
 * - Silence is counted in rounds, so an observer that was stalled concludes nothing from the gap.
 * - Silence is counted only while the observer hears a majority of the nodes. Otherwise it may be the isolated one, or all are overloaded.
 */
import { PORTS, SERVICE_LABEL } from '../objects/names.ts';
import { isSqlProxy } from '../objects/sidecar.ts';
import { mainPortOf, type Pod } from '../observe/kinds.ts';

/** The time between two rounds, in ms. */
export const ROUND_MS = 500;
/** A node is silent after this many rounds in a row without an answer. */
export const SILENT_ROUNDS = 5;
/** A node that has missed more rounds may be about to fall silent too, and is no witness. */
const WITNESS_ROUNDS = 2;
/** The most pods of a suspected node that are probed in one round. */
const MOST_PROBES = 8;

export interface ProbeTarget {
  readonly node: string;
  readonly host: string;
  readonly port: number;
  /** The port is that of one of Holdfast's own processes, and any response is an answer. Otherwise a connection is. */
  readonly isOwn: boolean;
  readonly isTerminating: boolean;
}

/** Returns the ports that the NetworkPolicies open to the controller. */
export function probeTargets(pods: readonly Pod[]): ProbeTarget[] {
  return pods.flatMap((pod): ProbeTarget[] => {
    const { metadata, spec, status } = pod;
    const node = spec.nodeName;
    const host = status?.podIP;
    if (node === undefined || host === undefined || status?.phase !== 'Running') return [];
    const about = { node, host, isTerminating: metadata.deletionTimestamp !== undefined };
    if (metadata.labels?.[SERVICE_LABEL] === undefined)
      return hasStatePort(pod) ? [{ ...about, port: PORTS.state, isOwn: true }] : [];
    return [{ ...about, ...portOfInstance(pod) }];
  });
}

function portOfInstance(pod: Pod): Pick<ProbeTarget, 'port' | 'isOwn'> {
  const isOwn = pod.spec.initContainers?.some(isSqlProxy) === true;
  return { port: isOwn ? PORTS.proxyMetrics : mainPortOf(pod), isOwn };
}

function hasStatePort({ metadata }: Pod): boolean {
  return ['router', 'database'].includes(metadata.labels?.['app.kubernetes.io/name'] ?? '');
}

interface WatchedNode {
  /** The addresses of its current pods that have answered. */
  heard: Set<string>;
  /** The number of rounds that have begun since its last answer. */
  rounds: number;
  /** How many of those began while the observer heard a majority. */
  witnessed: number;
}

const UNKNOWN: Readonly<WatchedNode> = { heard: new Set(), rounds: 0, witnessed: 0 };

export class NodeSilence {
  readonly #own: string;
  #nodes = new Map<string, WatchedNode>();
  #round = 0;

  /** @param own the observer's node */
  constructor(own: string) {
    this.#own = own;
  }

  /** Begins a round, and returns what to probe in it. */
  nextRound(targets: readonly ProbeTarget[]): ProbeTarget[] {
    const before = this.#nodes;
    const hearsMajority = this.#hearsMajority();
    this.#nodes = new Map();
    this.#round += 1;
    return [...Map.groupBy(targets, ({ node }) => node)].flatMap(([name, all]) => {
      const last = before.get(name) ?? UNKNOWN;
      // A terminating pod falls silent by itself. On a silent node it stays, and shows when the node is back.
      const pods = all.filter(({ isTerminating }) => !isTerminating || isSilent(last));
      if (name === this.#own || pods.length === 0) return [];
      const heard = last.heard.intersection(new Set(pods.map(({ host }) => host)));
      this.#nodes.set(name, {
        heard,
        ...(heard.size === 0 && !isSilent(last) ? { rounds: 0, witnessed: 0 } : counted(last, hearsMajority)),
      });
      return this.#choose(withEvidence(pods, heard), heard, last.rounds > 0);
    });
  }

  /** A node that is not suspected gets one probe, and one more until all its pods have answered. */
  #choose(pods: readonly ProbeTarget[], heard: ReadonlySet<string>, isSuspected: boolean): ProbeTarget[] {
    const { known = [], unknown = [] } = Object.groupBy(pods, ({ host }) =>
      heard.has(host) ? 'known' : 'unknown',
    );
    if (isSuspected) return [...this.#inTurn(known, MOST_PROBES), ...this.#inTurn(unknown, MOST_PROBES)];
    const own = known.filter(({ port }) => port === PORTS.state || port === PORTS.proxyMetrics);
    return [...this.#inTurn(own.length > 0 ? own : known, 1), ...this.#inTurn(unknown, 1)];
  }

  #inTurn(pods: readonly ProbeTarget[], count: number): ProbeTarget[] {
    const first = (this.#round * count) % pods.length;
    return [...pods.slice(first), ...pods.slice(0, first)].slice(0, count);
  }

  /** Records an answer. A refused connection is one. */
  answered({ node, host }: ProbeTarget): void {
    const watched = this.#nodes.get(node);
    if (watched === undefined) return;
    watched.heard.add(host);
    watched.rounds = 0;
    watched.witnessed = 0;
  }

  /** Returns for how many ms each silent node has not answered. */
  silent(): Map<string, number> {
    const silent = [...this.#nodes].filter(([, node]) => isSilent(node));
    return new Map(silent.map(([name, { witnessed }]) => [name, (witnessed - 1) * ROUND_MS]));
  }

  /** Returns the nodes that have missed two rounds or more. */
  suspected(): Set<string> {
    return new Set(
      [...this.#nodes].flatMap(([name, { witnessed }]) => (witnessed > WITNESS_ROUNDS ? [name] : [])),
    );
  }

  /** The observer counts its own node. */
  #hearsMajority(): boolean {
    const known = [...this.#nodes.values()].filter(({ heard }) => heard.size > 0);
    const witnesses = known.filter(({ rounds }) => rounds <= WITNESS_ROUNDS);
    return 2 * (witnesses.length + 1) > known.length + 1;
  }
}

function isSilent({ witnessed }: Readonly<WatchedNode>): boolean {
  return witnessed > SILENT_ROUNDS;
}

/**
 * Counts one more round without an answer. An observer that does not hear a majority may be the isolated one, so it starts the count
 * again for a node that is only suspected. A node that is already silent stays so, but its silence does not grow.
 */
function counted(last: Readonly<WatchedNode>, hearsMajority: boolean): Omit<WatchedNode, 'heard'> {
  const alone = isSilent(last) ? last.witnessed : 0;
  return { rounds: last.rounds + 1, witnessed: hearsMajority ? last.witnessed + 1 : alone };
}

/** The kernel of a node whose processes are frozen still accepts connections, so responses are better evidence. */
function withEvidence(pods: readonly ProbeTarget[], heard: ReadonlySet<string>): ProbeTarget[] {
  const own = pods.filter(({ isOwn }) => isOwn);
  const hasTwo = own.filter(({ host }) => heard.has(host)).length >= 2;
  return hasTwo ? own : pods.map((pod) => ({ ...pod, isOwn: false }));
}
