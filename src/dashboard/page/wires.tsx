/** Draws lines between the elements with a `data-node` in its parent, wherever the layout has put them. */
import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

/** Lines that climb more px than this share one vertical trunk, because many long curves would be a blur. */
const LONGEST_CURVE = 220;

export interface Wire {
  readonly from: string;
  readonly to: string;
  readonly kind?: 'faint' | 'copy' | 'broken';
}

export function Wires({ wires }: { wires: readonly Wire[] }): VNode {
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
    const [a, b] = [boxes.get(from), boxes.get(to)];
    return a && b ? [{ line: lineBetween(a, b), kind }] : [];
  });
}

function lineBetween(a: DOMRect, b: DOMRect): string {
  if (b.left < a.right) return `M${a.left + a.width / 2} ${a.bottom}V${b.top - 1}`;
  const [start, end, middle] = [a.top + a.height / 2, b.top + b.height / 2, (a.right + b.left) / 2];
  if (start - end > LONGEST_CURVE)
    return `M${a.right} ${start}H${middle - 10}q10 0 10-10V${end + 10}q0-10 10-10H${b.left - 1}`;
  return `M${a.right} ${start}C${middle} ${start} ${middle - 6} ${end} ${b.left - 7} ${end}h6`;
}
