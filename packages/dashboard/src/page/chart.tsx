/** One measure over time, with a line at each event. All charts share their cursor. */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import type { Traffic } from '../view.ts';
import { clock, latest, number, type Measure } from './format.ts';

const HEIGHT = 118;
/** The space beside the plot, in px. The lane of events in the style sheet has the same. */
const LEFT = 48;
const RIGHT = 28;

interface ChartProps {
  readonly measure: Measure;
  readonly traffic: Traffic;
  /** The time axis, in ms since the epoch. */
  readonly span: readonly [number, number];
}

export function Chart(props: ChartProps): VNode {
  const { measure, traffic } = props;
  const frame = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const current = useRef(props);
  current.current = props;
  const [cursor, setCursor] = useState<number | null>(null);
  const values = traffic[measure.name] ?? [];
  useEffect(() => {
    const element = frame.current;
    if (element === null) return undefined;
    const chart = new uPlot(
      optionsOf(element, () => current.current, setCursor),
      [[], []],
      element,
    );
    plot.current = chart;
    const observer = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height: HEIGHT }));
    observer.observe(element);
    return () => {
      observer.disconnect();
      chart.destroy();
    };
  }, []);
  useEffect(() => plot.current?.setData([[...traffic.times], [...values]]), [traffic]);
  const peak = Math.max(0, ...values.map((value) => value ?? 0));
  return (
    <div class={`chart ${measure.name}`}>
      <div class="reading">
        <h3>{measure.title}</h3>
        <p class="figure">
          {number(cursor === null ? latest(values) : values[cursor])} <small>{measure.unit}</small>
        </p>
        <p class="dim">
          {cursor === null ? `peak ${number(peak)}` : `at ${clock(traffic.times[cursor] ?? 0)}`}
        </p>
      </div>
      <div class="plot" ref={frame} role="img" aria-label={`${measure.title} over time`} />
    </div>
  );
}

function optionsOf(
  element: HTMLElement,
  props: () => ChartProps,
  onCursor: (index: number | null) => void,
): uPlot.Options {
  // Colours are read at every draw, so that they follow the colour scheme.
  const colour = (name: string) => (): string => getComputedStyle(element).getPropertyValue(name).trim();
  const axis = {
    stroke: colour('--dim'),
    font: `11px ${getComputedStyle(element).fontFamily}`,
    ticks: { show: false },
  };
  const timeLabels = (_: uPlot, times: number[], ...[, , step]: number[]): string[] =>
    times.map((at) => clock(at).slice(0, (step ?? 0) < 60_000 ? 8 : 5));
  return {
    width: element.clientWidth,
    height: HEIGHT,
    ms: 1,
    padding: [8, RIGHT, 0, 0],
    legend: { show: false },
    cursor: { y: false, sync: { key: 'traffic' }, drag: { x: false, y: false }, points: { show: false } },
    scales: {
      x: { range: () => [...props().span] },
      y: { range: (_, _min, max) => [0, max > 0 ? max * 1.15 : 1] },
    },
    axes: [
      { ...axis, size: 24, space: 90, grid: { show: false }, values: timeLabels },
      {
        ...axis,
        size: LEFT,
        space: 26,
        grid: { stroke: colour('--line'), width: 1 },
        values: (_, ticks) => ticks.map(number),
      },
    ],
    series: [
      {},
      {
        stroke: colour('--series'),
        fill: () => `${colour('--series')()}1f`,
        width: 1.75,
        points: { show: false, size: 6, fill: colour('--series'), filter: isolatedPoints },
      },
    ],
    hooks: {
      setCursor: [({ cursor }) => onCursor(cursor.idx ?? null)],
      draw: [(chart) => drawEvents(chart, props().traffic, colour('--wire')())],
    },
  };
}

/** A value between two gaps has no line, so it gets a dot. */
function isolatedPoints({ data: [, values = []] }: uPlot): number[] {
  const isKnown = (index: number): boolean => typeof values[index] === 'number';
  return Array.from(values, (_, index) => index).filter(
    (index) => isKnown(index) && !isKnown(index - 1) && !isKnown(index + 1),
  );
}

function drawEvents(chart: uPlot, { events }: Traffic, colour: string): void {
  const { ctx, bbox } = chart;
  ctx.save();
  ctx.strokeStyle = colour;
  ctx.lineWidth = devicePixelRatio;
  ctx.setLineDash([3 * devicePixelRatio, 3 * devicePixelRatio]);
  ctx.beginPath();
  for (const x of events.map(({ at }) => Math.round(chart.valToPos(at, 'x', true)))) {
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
  }
  ctx.stroke();
  ctx.restore();
}
