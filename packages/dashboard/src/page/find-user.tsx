/** Looks up the owner of a user's key, as `holdfast explain` does. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { duration, printable } from '@holdfast/base/text';
import type { Explanation } from '@holdfast/router/tables';
import type { Snapshot } from '../view.ts';
import { request, usePoll } from './api.ts';
import { useKept } from './kept-state.ts';
import { Card, Choice, Failure, State } from './parts.tsx';

const MOVES_SHOWN = 5;

interface FindUserProps {
  readonly services: readonly string[];
  readonly snapshot: Snapshot;
}

export function FindUser({ services, snapshot: { at: now, keySources } }: FindUserProps): VNode {
  const [chosen, setChosen] = useKept('user-service');
  const [key, setKey] = useKept('user-key');
  const [typed, setTyped] = useState(key);
  const service = services.includes(chosen) ? chosen : (services[0] ?? '');
  const { value: found, error } = usePoll(`${service} ${key}`, 3_000, async () =>
    key === '' ? undefined : request<Explanation>('explain', { key, service }),
  );
  const submit = (event: Event): void => {
    event.preventDefault();
    setKey(typed);
  };
  return (
    <Card title="Find a user">
      <form class="toolbar" onSubmit={submit}>
        <input
          type="search"
          aria-label="User key"
          placeholder={`The value of ${keySources[service] ?? "the user's key"}`}
          value={typed}
          autocomplete="off"
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
        {services.length > 1 && (
          <Choice label="Service" options={services} value={service} onChange={setChosen} />
        )}
        <button class="primary">Find</button>
      </form>
      <Failure error={error} />
      {found && <Found found={found} now={now} />}
    </Card>
  );
}

function Found({ found, now }: { found: Explanation; now: number }): VNode {
  const { hasSession, keySource } = found;
  // The moves are those of the slot, so they say nothing about a user who has no session, unless one of them lost it.
  const moves = found.moves.filter(({ lost }) => hasSession !== false || lost === true);
  const facts = {
    [keySource === undefined ? 'User' : `User (${keySource})`]: printable(found.key),
    Session: hasSession === undefined ? 'unknown' : hasSession ? 'yes' : 'none',
    [hasSession === true ? 'Served by' : 'A request would go to']: found.servedBy ?? 'nobody',
    Owner: found.owner ?? 'nobody',
    'Backup owner': found.second ?? 'none',
    Slot: found.slot,
  };
  return (
    <div class="found">
      <dl class="facts">
        {Object.entries(facts).map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd data-fact={name}>{value}</dd>
          </div>
        ))}
      </dl>
      <p class="dim inset">{found.reason}</p>
      <ul class="moves rows" aria-label="Last moves of the slot">
        {moves.slice(0, MOVES_SHOWN).map(({ epoch, at, from, to, reason, lost }) => (
          <li key={epoch}>
            <span class="dim">{duration(Math.max(0, now - at))} ago</span>
            <strong>
              {from ?? 'nobody'} → {to ?? 'nobody'}
            </strong>
            <span>
              {lost === true && (
                <>
                  <State state="warning" /> the session was lost:{' '}
                </>
              )}
              {reason}
            </span>
          </li>
        ))}
      </ul>
    </div>
  );
}
