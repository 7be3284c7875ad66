/** What is wrong or under way, with the cause first. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { counted, firstLine, listed } from '@holdfast/base/text';
import type { Problem } from '@holdfast/engine/status';
import { withFoldedWaits } from '../summary.ts';
import type { Snapshot } from '../view.ts';
import { keep } from './kept-state.ts';
import { Card, State } from './parts.tsx';

const FIRST_PROBLEMS = 5;
const FIRST_CHARACTERS = 600;

export function Problems({ snapshot }: { snapshot: Snapshot }): VNode | null {
  const [showsAll, setShowsAll] = useState(false);
  // Maintenance has a banner in every view.
  const problems = withFoldedWaits(snapshot.problems).filter(({ kind }) => kind !== 'maintenance');
  if (problems.length === 0) return null;
  const toggle = problems.length > FIRST_PROBLEMS && (
    <button onClick={() => setShowsAll(!showsAll)}>
      {showsAll ? 'Show fewer' : `Show all ${problems.length}`}
    </button>
  );
  const isProgress = problems.every(({ severity }) => severity === 'waiting');
  return (
    <Card title={isProgress ? 'In progress' : 'Needs attention'} aside={toggle}>
      <ul class="problems rows">
        {problems.slice(0, showsAll ? undefined : FIRST_PROBLEMS).map((problem) => (
          <li
            key={`${problem.kind} ${problem.part} ${problems.indexOf(problem)}`}
            data-problem={problem.kind}
          >
            <State state={problem.severity} />
            <strong>{problem.part}</strong>
            <Explanation problem={problem} snapshot={snapshot} />
            <NextStep command={problem.command} flags={snapshot.flags} />
          </li>
        ))}
      </ul>
    </Card>
  );
}

/** The other views show an outage too, because their figures mislead without it. */
export function OutageBanner({ snapshot: { problems } }: { snapshot: Snapshot }): VNode | null {
  const outage = problems.find(({ effect }) => effect !== undefined);
  if (outage === undefined) return null;
  return (
    <p class="banner" role="alert">
      <strong class="bad">{outage.effect}</strong> {outage.advice} <a href="#overview">What happened</a>
    </p>
  );
}

/** The page itself shows what `status` would. */
function NextStep({ command, flags }: { command: string; flags: string }): VNode | null {
  if (command.startsWith('status')) return null;
  const [, source] = /^logs (\S+)$/.exec(command) ?? [];
  const open = (): void => {
    keep('log-source', source ?? '');
    keep('log-search', '');
  };
  return (
    <span class="next-step">
      <code>{`holdfast ${command}${flags}`}</code>
      {source !== undefined && (
        <a href="#logs" onClick={open}>
          Open the log
        </a>
      )}
      {command === 'database top' && <a href="#database">Show the connections</a>}
    </span>
  );
}

function Explanation({ problem, snapshot }: { problem: Problem; snapshot: Snapshot }): VNode {
  const { kind, effect, advice, reason, symptoms } = problem;
  const { outage = '' } = snapshot.failover ?? {};
  const noun = kind === 'wait' ? `${symptoms.length} more` : counted(symptoms.length, 'symptom');
  const names = symptoms.map(({ part, scope }) =>
    kind === 'wait' || scope === problem.scope ? part : scope,
  );
  return (
    <div class="reason">
      {effect !== undefined && <strong class="bad">{effect}</strong>}
      {kind === 'database-down' && !reason.includes(outage) && <p>{outage}</p>}
      <Folded text={reason} />
      {advice !== undefined && <p class="advice">{advice}</p>}
      {symptoms.length > 0 && (
        <details class="symptoms">
          <summary class="dim">
            {noun}: {listed([...new Set(names)])}
          </summary>
          {symptoms.map((symptom, index) => (
            <Folded key={index} text={`${symptom.part}: ${symptom.reason}`} />
          ))}
        </details>
      )}
    </div>
  );
}

/** A last line that recommends a command is the way out, so it stays in view. */
function Folded({ text }: { text: string }): VNode {
  const lines = text.trim().split('\n');
  const remedy = lines.length > 1 && /\bholdfast [a-z]/.test(lines.at(-1) ?? '') ? lines.pop() : undefined;
  const whole = lines.join('\n');
  const start = firstLine(whole).slice(0, FIRST_CHARACTERS);
  return (
    <>
      {start === whole ? (
        <p>{whole}</p>
      ) : (
        <details>
          <summary>{start} …</summary>
          <p>{whole.slice(start.length).replace(/^\n/, '')}</p>
        </details>
      )}
      {remedy !== undefined && <p>{remedy}</p>}
    </>
  );
}
