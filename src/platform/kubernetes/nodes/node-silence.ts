/**
 * Decides which nodes are silent, from rounds of TCP probes of their pods. Kubernetes takes 50 s to notice that. Pure.
 *
 * Invariants:
 * - Only a pod that has answered before can be missed, so a firewall or a NetworkPolicy makes no node silent.
 * - Silence is counted in rounds, so an observer that was stalled concludes nothing from the gap.
 * - An observer finds a node silent only while it hears a majority of the nodes. Otherwise it may be the isolated one.
 */
import { PORTS, SERVICE_LABEL } from '../objects/names.ts';
import { mainPortOf, type Pod } from '../observe/kinds.ts';

/** The time between two rounds, in ms. */
export const ROUND_MS = 500;
/** A node is silent after this many rounds in a row without an answer. */
export const SILENT_ROUNDS = 5;
/** The most pods of a suspected node that are probed in one round. */
const MOST_PROBES = 8;

export interface ProbeTarget {
  readonly node: string;
  readonly host: string;
  readonly port: number;
  /** Whether it runs Holdfast's own code, whose log a probe cannot disturb. */
  readonly isOwn: boolean;
  readonly isTerminating: boolean;
}

/** Returns the ports that the NetworkPolicies open to the controller. */
export function probeTargets(pods: readonly Pod[]): ProbeTarget[] {
  return pods.flatMap((pod) => {
    const { metadata, spec, status } = pod;
    const [node, host] = [spec.nodeName, status?.podIP];
    const isOwn = metadata.labels?.[SERVICE_LABEL] === undefined;
    if (node === undefined || host === undefined || status?.phase !== 'Running') return [];
    if (isOwn && !hasStatePort(pod)) return [];
    const isTerminating = metadata.deletionTimestamp !== undefined;
    return [{ node, host, port: isOwn ? PORTS.state : mainPortOf(pod), isOwn, isTerminating }];
  });
}

function hasStatePort({ metadata }: Pod): boolean {
  return ['router', 'database'].includes(metadata.labels?.['app.kubernetes.io/name'] ?? '');
}

interface WatchedNode {
  /** The addresses of its current pods that have answered. */
  heard: Set<string>;
  /** The number of rounds that have begun since its last answer. */
  rounds: number;
  /** How many of the latest of those began while the observer heard a majority. */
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

  /** Begins a round, and returns what to probe in it: one pod of each node, or several if the last one has not answered. */
  nextRound(targets: readonly ProbeTarget[]): ProbeTarget[] {
    const [before, hearsMajority] = [this.#nodes, this.#hearsMajority()];
    this.#nodes = new Map();
    this.#round += 1;
    return [...Map.groupBy(targets, ({ node }) => node)].flatMap(([name, all]) => {
      const { heard, rounds, witnessed } = before.get(name) ?? UNKNOWN;
      // A terminating pod falls silent by itself. On a silent node it stays, and shows when the node is back.
      const pods = all.filter(({ isTerminating }) => !isTerminating || rounds > SILENT_ROUNDS);
      if (name === this.#own || pods.length === 0) return [];
      const stillHeard = heard.intersection(new Set(pods.map(({ host }) => host)));
      const isKnown = stillHeard.size > 0;
      this.#nodes.set(name, {
        heard: stillHeard,
        rounds: isKnown ? rounds + 1 : 0,
        witnessed: isKnown && hearsMajority ? witnessed + 1 : 0,
      });
      if (rounds > 0 || !isKnown) return this.#inTurn(pods, MOST_PROBES);
      const own = pods.filter(({ isOwn }) => isOwn);
      return this.#inTurn(own.length > 0 ? own : pods, 1);
    });
  }

  #inTurn(pods: readonly ProbeTarget[], count: number): ProbeTarget[] {
    const first = (this.#round * count) % pods.length;
    return [...pods.slice(first), ...pods.slice(0, first)].slice(0, count);
  }

  /** Records that a pod's kernel has accepted or refused a connection. */
  answered({ node, host }: ProbeTarget): void {
    const watched = this.#nodes.get(node);
    if (watched === undefined) return;
    watched.heard.add(host);
    watched.rounds = 0;
    watched.witnessed = 0;
  }

  /** Returns for how many ms each silent node has not answered. */
  silent(): Map<string, number> {
    const silent = [...this.#nodes].filter(([, { witnessed }]) => witnessed > SILENT_ROUNDS);
    return new Map(silent.map(([name, { witnessed }]) => [name, (witnessed - 1) * ROUND_MS]));
  }

  /** The observer counts its own node. One that has missed a round may be about to fall silent too. */
  #hearsMajority(): boolean {
    const known = [...this.#nodes.values()].filter(({ heard }) => heard.size > 0);
    const witnesses = known.filter(({ rounds }) => rounds <= 1);
    return 2 * (witnesses.length + 1) > known.length + 1;
  }
}
