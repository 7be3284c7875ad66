/** Renders the report as a self-contained HTML page. All text from outside Holdfast is escaped. Pure. */
import { describeLimit } from '../limit/limit.ts';
import type { Measurement } from '../measure-capacity.ts';
import { kneePoints, type KneePoint } from './knee.ts';
import { nearestMet, useLines, type ReportInput } from './text-report.ts';
import { inPercent, grouped, resultSentence } from './sentence.ts';

/** The chart's dimensions and margins, in SVG units. */
const WIDTH = 720;
const HEIGHT = 300;
const LEFT = 60;
const BOTTOM = 40;
/** Latencies above this multiple of the target are drawn at the top edge. */
const TOP = 3;

export function htmlReport(input: ReportInput): string {
  const { measured, scenario, subject } = input;
  const { target } = scenario;
  const near = nearestMet(measured);
  const answer = resultSentence(measured, subject, target);
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${escaped(answer)}</title>
<style>
  body { font: 16px/1.5 system-ui, sans-serif; max-width: 760px; margin: 2em auto; padding: 0 1em; }
  h1 { font-size: 1.3em }
  svg { width: 100% } svg text { font-size: 12px; fill: currentColor }
  pre { white-space: pre-wrap; font-size: 13px } td, th { padding: 0 1em 0 0; text-align: right }
  @media (prefers-color-scheme: dark) { body { background: #111; color: #ddd } }
</style>
<h1>${escaped(answer)}</h1>
${curve(kneePoints(measured.tried), measured, target.within)}
<p>First: ${escaped(describeLimit(measured.limit).advice)}</p>
${near === undefined ? '' : `<h2>With ${grouped(near.stage.users)} users</h2>\n<pre>${escaped(useLines(near).join('\n'))}</pre>`}
<h2>All stages</h2>
<table><tr><th>users<th>requests/s<th>responses/s<th>median, ms<th>${target.share} %, ms<th>failed<th>target
${measured.tried.map(row).join('\n')}
</table>
<p>Scenario: ${escaped(scenario.source)}. Latency counts from each request's scheduled time.</p>
${scenario.note === undefined ? '' : `<pre>${escaped(scenario.note)}</pre>`}
</html>
`;
}

function row({ stage, isMet }: Measurement['tried'][number]): string {
  const { users, offered, served, median, latency, errors, isCutShort } = stage;
  const cells = [
    grouped(users),
    offered.toFixed(0),
    served.toFixed(0),
    median.toFixed(1),
    isCutShort ? 'timed out' : latency.toFixed(1),
    inPercent(errors),
    isMet ? 'met' : 'missed',
  ];
  return `<tr>${cells.map((cell) => `<td>${cell}`).join('')}`;
}

/** Draws latency against users, with the target and the confidence interval of the capacity. */
function curve(points: readonly KneePoint[], { low, high }: Measurement, within: number): string {
  const most = Math.max(1, high, ...points.map(({ users }) => users));
  const x = (users: number): number => Math.round(LEFT + (users / most) * (WIDTH - LEFT - 10));
  const y = (latency: number): number =>
    Math.round(HEIGHT - BOTTOM - (Math.min(latency, TOP * within) / (TOP * within)) * (HEIGHT - BOTTOM - 10));
  const line = points.map(({ users, latency }) => `${x(users)},${y(latency)}`).join(' ');
  const dots = points.map(({ users, latency }) => `<circle cx="${x(users)}" cy="${y(latency)}" r="3"/>`);
  const marks = [0, 0.25, 0.5, 0.75].map((share) => Math.round(share * most));
  return `<svg viewBox="0 0 ${WIDTH} ${HEIGHT}" role="img" aria-label="latency by users">
<rect x="${x(low)}" y="10" width="${Math.max(2, x(high) - x(low))}" height="${HEIGHT - BOTTOM - 10}" fill="#8bc34a55"/>
<line x1="${LEFT}" x2="${WIDTH}" y1="${y(within)}" y2="${y(within)}" stroke="#d32f2f" stroke-dasharray="4"/>
<text x="4" y="${y(within) + 4}">${within} ms</text>
<polyline points="${line}" fill="none" stroke="#1976d2" stroke-width="2"/>
<g fill="#1976d2">${dots.join('')}</g>
${marks.map((users) => `<text x="${x(users)}" y="${HEIGHT - 20}" text-anchor="middle">${grouped(users)}</text>`).join('')}
<text x="${WIDTH / 2}" y="${HEIGHT - 4}" text-anchor="middle">users</text>
</svg>`;
}

function escaped(text: string): string {
  return text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;');
}
