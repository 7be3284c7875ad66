/** `holdfast explain KEY` shows which instance owns a user, and why. */
import { counted, duration, printable } from '@holdfast/base/text';
import { connect } from '@holdfast/client';
import type { Explanation } from '@holdfast/router/tables';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';
import { painter, type Paint } from './display/render-status.ts';

export interface ExplainOptions extends CommonOptions {
  /** Required when more than one service is stateful. */
  readonly service?: string;
  /** Hypothetical additions or removals of instances. */
  readonly if?: readonly string[];
}

export async function explain(
  key: string,
  options: ExplainOptions,
  context: CommandContext,
): Promise<number> {
  const client = await connect(targetOf(options, context));
  const question = { key, service: options.service, changes: options.if ?? [] };
  const explanation = await client.explain(question);
  const { owner = null, servedBy = null } = explanation;
  if (options.json === true)
    printJson(context, { ...explanation, owner, servedBy, ...ofWhatIf(explanation) });
  else print(context, renderExplanation(explanation, Date.now(), painter(context.stdout)));
  return 0;
}

/** JSON has `null` for a missing owner and for an unknown user count. */
function ofWhatIf({ whatIf }: Explanation): object {
  if (whatIf === undefined) return {};
  const { owner = null, users = null } = whatIf;
  return { whatIf: { ...whatIf, owner, users } };
}

/** This many of the latest moves are shown, plus every move that lost sessions. */
const MOVES_SHOWN = 5;

/** @param now in ms since the epoch */
export function renderExplanation(found: Explanation, now: number, paint: Paint): string {
  const { whatIf } = found;
  return [
    `${paint('bold', printable(found.key))} ${found.hasSession === false ? 'has no session, and would be' : 'is'} served by ${paint('bold', found.servedBy ?? 'nobody: 503 until an owner is there')}`,
    `  slot     ${found.slot}`,
    `  owner    ${found.owner ?? 'nobody'}, epoch ${found.epoch}`,
    found.second === undefined ? `  pinned   ${found.pinned ? 'yes' : 'no'}` : `  backup   ${found.second}`,
    ...(found.keySource === undefined ? [] : [`  key      ${found.keySource}`]),
    `  ${found.reason}`,
    ...found.moves
      .filter(({ lost }, age) => lost === true || age < MOVES_SHOWN)
      .map((move) => `  ${paint(move.lost === true ? 'yellow' : 'dim', describeMove(move, now))}`),
    ...(whatIf === undefined
      ? []
      : [
          `  if ${whatIf.changes.join(' ')}: ${counted(whatIf.members.length, 'instance')}`,
          ...whatIf.words.map((line) => `    ${line}`),
        ]),
  ].join('\n');
}

function describeMove(move: Explanation['moves'][number], now: number): string {
  const { epoch, firstEpoch, at, reason, from, to, lost } = move;
  const epochs = firstEpoch === undefined ? `epoch ${epoch}` : `epochs ${firstEpoch} to ${epoch}`;
  const when = `${epochs}, ${duration(Math.max(0, now - at))} ago`;
  return lost === true
    ? `${when}: a session at ${from ?? 'nobody'} was lost, ${to ?? 'nobody'} started without it (${reason})`
    : `${when}: from ${from ?? 'nobody'} to ${to ?? 'nobody'} (${reason})`;
}
