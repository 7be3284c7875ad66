/**
 * Finds parameter values with which a recorded statement does something observable before a migration. The recorded
 * values are synthetic, so they may collide, match no row or violate the schema, and some have no known type. This
 * tries likely values and values from the shadow's tables.
 */

import { errorSignatureOf, isAboutRows } from '../replay/error-signature.ts';
import type { TableRows } from '../replay/effect.ts';
import { findAccepted } from './find-accepted.ts';
import { withoutReferrers, withEmptiedTable, type PreparedReplay } from '../replay/prepared-replay.ts';
import type { StatementOutcome } from '../replay/outcome.ts';
import type { Parameter, RecordedStatement } from '../recording.ts';
import { endsTransaction, replay, type ReplaySession } from '../replay/replay.ts';
import { similarParameters } from './similar-values.ts';
import { tryVariations } from './try-variations.ts';
import { variations } from './variation.ts';

/**
 * Returns the statement with the first values that find or change rows, or else the first that the server accepts
 * without a warning. It keeps the recorded values if they are no worse.
 */
export async function chooseValues(
  session: ReplaySession,
  sent: RecordedStatement,
  asSent: StatementOutcome,
): Promise<PreparedReplay> {
  if (asSent.kind === 'done' && !hasUnknown(sent)) {
    if (hasVisibleEffect(asSent)) return sent;
    return (await firstWithEffect(session, sent, presentParameters(sent.parameters, session.rows))) ?? sent;
  }
  return asSent.kind === 'refused' && asSent.code === endsTransaction
    ? sent
    : otherwiseSent(session, sent, asSent);
}

async function otherwiseSent(
  session: ReplaySession,
  sent: RecordedStatement,
  asSent: StatementOutcome,
): Promise<PreparedReplay> {
  const usable = await usableValues(session, sent);
  const telling =
    (await firstWithEffect(session, sent, usable)) ?? (await withRoomMade(session, sent, asSent));
  const [first] = usable;
  return telling ?? (first ? { ...sent, parameters: [...first] } : sent);
}

/** Returns values that the server accepts. */
async function usableValues(
  session: ReplaySession,
  sent: RecordedStatement,
): Promise<(readonly Parameter[])[]> {
  const alone = await accepted(session, sent, allOthers(sent.parameters));
  const taken = alone.length > 0 ? alone : await acceptedTogether(session, sent);
  const [first] = taken;
  return first ? [...taken, ...presentParameters(first, session.rows)] : [];
}

/** Ordinary values come first, because an extreme value that a migration may forbid is a poor substitute. */
function allOthers(parameters: readonly Parameter[]): (readonly Parameter[])[] {
  return [...similarParameters(parameters), ...otherParameters(parameters)];
}

/** Changes several values, for when changing one is not enough. */
async function acceptedTogether(
  { connection, rows }: ReplaySession,
  sent: RecordedStatement,
): Promise<(readonly Parameter[])[]> {
  const found = await findAccepted(sent.parameters, {
    others: (parameters) => [...allOthers(parameters), ...presentParameters(parameters, rows)],
    tryAll: async (candidates) => {
      const tried = await tryVariations(
        connection,
        sent,
        candidates.map((parameters) => [parameters]),
      );
      return tried.map(({ signature }) => signature);
    },
  });
  return found ? [found] : [];
}

/** Empties tables for a row that collides whatever its values are, or that other rows reference. */
async function withRoomMade(
  session: ReplaySession,
  sent: RecordedStatement,
  asSent: StatementOutcome,
): Promise<PreparedReplay | undefined> {
  if (asSent.kind === 'done' || !isAboutRows(errorSignatureOf(asSent.code, asSent.message))) return undefined;
  const waiting: PreparedReplay[] = [sent, ...withEmptiedTable(sent, session.tables)];
  for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
    const observed = await replay({ ...session, tables: [], rows: [] }, next);
    if (observed.kind === 'done' && hasVisibleEffect(observed)) return next;
    if (observed.kind === 'done') continue;
    const further = withoutReferrers(next, errorSignatureOf(observed.code, observed.message), session.tables);
    if (further) waiting.unshift(further);
  }
  return undefined;
}

function hasUnknown({ parameters }: RecordedStatement): boolean {
  return parameters.some(isUnseen);
}

function isUnseen({ type, value }: Parameter): boolean {
  return type === 'unknown' && value === null;
}

/** Returns whether the statement found or changed any row. */
function hasVisibleEffect({
  affected = 0,
  effect,
  results,
}: Extract<StatementOutcome, { kind: 'done' }>): boolean {
  return affected > 0 || effect.length > 0 || results.some(({ rows }) => rows.length > 0);
}

async function accepted(
  { connection }: ReplaySession,
  recorded: RecordedStatement,
  candidates: readonly (readonly Parameter[])[],
): Promise<(readonly Parameter[])[]> {
  const tried = await tryVariations(
    connection,
    recorded,
    candidates.map((parameters) => [parameters]),
  );
  return candidates.filter((_, index) => tried[index]?.isRefused === false);
}

async function firstWithEffect(
  session: ReplaySession,
  recorded: RecordedStatement,
  candidates: readonly (readonly Parameter[])[],
): Promise<RecordedStatement | undefined> {
  for (const parameters of candidates.slice(0, mostCandidates)) {
    const candidate = { ...recorded, parameters: [...parameters] };
    // The tables are not read here, because the affected-row count is enough.
    const observed = await replay({ ...session, tables: [], rows: [] }, candidate);
    if (observed.kind === 'done' && observed.warnings.length === 0 && hasVisibleEffect(observed))
      return candidate;
  }
  return undefined;
}

const mostCandidates = 200;

/** Returns variants that each replace one parameter with a value of the same kind from the tables. Pure. */
export function presentParameters(
  parameters: readonly Parameter[],
  rows: TableRows,
): (readonly Parameter[])[] {
  const present = [...new Set(rows.flat().flatMap((row) => Object.values(row)))];
  const numbers = present.filter((value) => value !== null && /^\d{1,9}$/.test(value));
  const texts = present.filter((value) => value !== null && value.length < longText && /\D/.test(value));
  return parameters.flatMap((parameter, at) =>
    valuesFor(parameter, { numbers, texts }).map((value) => parameters.with(at, { ...parameter, value })),
  );
}

const longText = 65;
const mostNumbers = 20;
const mostTexts = 60;

function valuesFor(
  { type }: Parameter,
  { numbers, texts }: Readonly<Record<'numbers' | 'texts', readonly (string | null)[]>>,
): readonly (string | null)[] {
  if (type === 'int' || type === 'bigint') return numbers.slice(0, mostNumbers);
  if (type === 'unknown') return [...numbers.slice(0, mostNumbers), ...texts.slice(0, mostTexts)];
  return type === 'varchar' || type === 'text' ? texts.slice(0, mostTexts) : [];
}

/** Returns other plausible parameter lists. Pure. */
export function otherParameters(parameters: readonly Parameter[]): (readonly Parameter[])[] {
  const guessed = guesses(parameters);
  if (guessed.length > 1) return guessed;
  return variations(parameters).flatMap((variation) => (variation.length === 1 ? variation : []));
}

/** Values that almost every type accepts, the most likely first. A string of digits also works as a number. */
const likely: readonly Parameter[] = [
  { type: 'unknown', value: '1' },
  { type: 'unknown', value: '2' },
  { type: 'int', value: 1 },
  { type: 'unknown', value: '2020-01-20' },
];
/** With more unknown parameters than this, only one at a time gets a different guess from the rest. */
const mostTogether = 4;

function guesses(parameters: readonly Parameter[]): (readonly Parameter[])[] {
  const unknown = parameters.flatMap((parameter, index) => (isUnseen(parameter) ? [index] : []));
  const choices =
    unknown.length <= mostTogether ? combinations(unknown.length) : singleExceptions(unknown.length);
  return choices.map((choice) =>
    parameters.map((parameter, index) => choice[unknown.indexOf(index)] ?? parameter),
  );
}

function combinations(count: number): (readonly Parameter[])[] {
  if (count === 0) return [[]];
  return combinations(count - 1).flatMap((rest) => likely.map((one) => [...rest, one]));
}

function singleExceptions(count: number): (readonly Parameter[])[] {
  const places = Array.from({ length: count }, (_, index) => index);
  return likely.flatMap((usual) => {
    const all = places.map(() => usual);
    return [all, ...places.flatMap((at) => likely.map((one) => all.with(at, one)))];
  });
}
