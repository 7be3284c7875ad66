/** The small pieces that every view is made of. */
import type { ComponentChildren, VNode } from 'preact';
import type { Status } from '@holdfast/engine/status';

export type Tone = 'good' | 'busy' | 'warn' | 'bad';

const TONES: Readonly<Record<Exclude<Tone, 'busy'>, readonly string[]>> = {
  good: ['ready', 'applied', 'none', 'safe', 'scheduled', 'equal'],
  warn: [
    'unready',
    'warning',
    'retry',
    'at risk',
    'repairing',
    'degraded',
    'unknown',
    'maintenance',
    'paused',
    'slower',
    'blocked',
  ],
  bad: ['dead', 'down', 'failed', 'failing', 'held', 'disconnected', 'differs', 'outage', 'blocking'],
};

export function toneOf(state: string): Tone {
  return (['good', 'warn', 'bad'] as const).find((tone) => TONES[tone].includes(state)) ?? 'busy';
}

/** The status calls a draining instance `leaving`. */
export const wordOf = (state: string): string => (state === 'leaving' ? 'draining' : state);

/** An unready database server serves nobody, unlike an unready instance, which keeps its users. */
export const serverState = (state: string): string => (state === 'unready' ? 'down' : state);

export function databaseState({ state, switchingTo }: Status['database']): string {
  return switchingTo === undefined ? state : 'switching over';
}

/** Each tone has its own shape: a disc, an open ring, a triangle or a cross. */
export function Shape({ state }: { state: string }): VNode {
  return <i class={`shape ${toneOf(state)}`} aria-hidden="true" />;
}

export function State({ state }: { state: string }): VNode {
  return (
    <span class={`state ${toneOf(state)}`}>
      <Shape state={state} />
      {wordOf(state)}
    </span>
  );
}

interface CardProps {
  readonly title: string;
  readonly aside?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Card({ title, aside, children }: CardProps): VNode {
  return (
    <section class="card" tabIndex={-1}>
      <header>
        <h2>{title}</h2>
        {aside}
      </header>
      {children}
    </section>
  );
}

export function Empty({ title, children }: { title: string; children?: ComponentChildren }): VNode {
  return (
    <div class="empty">
      <strong>{title}</strong>
      <p>{children}</p>
    </div>
  );
}

export function Loading(): VNode {
  return (
    <div class="loading" role="status">
      <Shape state="loading" /> Loading…
    </div>
  );
}

export function Failure({ error }: { error: string | undefined }): VNode | null {
  if (error === undefined) return null;
  return (
    <p class="failure" role="alert">
      <Shape state="failed" /> {error}
    </p>
  );
}

/** @param share from 0 to 1 */
export function Bar({ share, isHatched = false }: { share: number; isHatched?: boolean }): VNode {
  return (
    <span class="bar" aria-hidden="true">
      <span
        class={isHatched ? 'hatched' : ''}
        style={{ width: `${100 * Math.min(1, Math.max(0, share))}%` }}
      />
    </span>
  );
}

interface ChoiceProps {
  readonly label: string;
  /** The text of the empty value, if there is one. */
  readonly all?: string;
  readonly options: readonly string[];
  readonly value: string;
  readonly onChange: (value: string) => void;
}

export function Choice({ label, all, options, value, onChange }: ChoiceProps): VNode {
  return (
    <select aria-label={label} value={value} onChange={(event) => onChange(event.currentTarget.value)}>
      {all !== undefined && <option value="">{all}</option>}
      {options.map((name) => (
        <option key={name}>{name}</option>
      ))}
    </select>
  );
}
