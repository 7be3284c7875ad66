/** Shows what an action would do, and runs it once that is confirmed. */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { messageOf } from '@holdfast/base';
import type { Action, Preview } from '../view.ts';
import { request } from './api.ts';
import { Failure, Loading } from './parts.tsx';

const LABELS: Readonly<Record<Action['kind'], string>> = {
  scale: 'Scale',
  restart: 'Restart',
  switchover: 'Switch over',
  promote: 'Promote',
  'promote-all': 'Promote to all',
  abort: 'Abort',
  kill: 'Kill',
};

interface DialogProps {
  readonly first: Action;
  /** It gets the sentence that says what the action has done. */
  readonly onDone: (confirmation: string) => void;
  readonly onClose: () => void;
}

export function ActionDialog({ first, onDone, onClose }: DialogProps): VNode {
  const [opener] = useState(document.activeElement);
  const [card] = useState(opener?.closest<HTMLElement>('section.card'));
  const dialog = useRef<HTMLDialogElement>(null);
  const [action, setAction] = useState(first);
  const [result, setResult] = useState<{ of: Action; preview?: Preview; error?: string }>();
  const { preview, error } = result?.of === action ? result : { preview: undefined, error: undefined };
  const confirm = useRef<HTMLButtonElement>(null);
  // Enter then confirms, but never before the preview is shown. The count's field keeps the focus, and submits the form.
  useEffect(() => {
    if (preview !== undefined && action.kind !== 'scale') confirm.current?.focus();
  }, [preview]);
  useEffect(() => dialog.current?.showModal(), []);
  useEffect(() => {
    let isCurrent = true;
    void request<Preview>('actions/preview', action)
      .then(
        (found) => ({ preview: found }),
        (failure: unknown) => ({ error: messageOf(failure) }),
      )
      .then((outcome) => isCurrent && setResult({ of: action, ...outcome }));
    return () => {
      isCurrent = false;
    };
  }, [action]);
  const run = (event: Event): void => {
    event.preventDefault();
    if (preview === undefined) return;
    setResult(undefined);
    request<{ confirmation: string }>('actions/run', { action, shown: preview.title }).then(
      // The dialog may have been closed while the action ran.
      ({ confirmation }) =>
        dialog.current?.open ? dialog.current.close(confirmation) : onDone(confirmation),
      (failure: unknown) => setResult({ of: action, error: messageOf(failure) }),
    );
  };
  const closed = (): void => {
    const confirmation = dialog.current?.returnValue ?? '';
    // The browser returns the focus to the button, but most actions make that disappear at the next poll.
    const removesButton = confirmation !== '' && action.kind !== 'scale' && action.kind !== 'restart';
    if (removesButton || opener?.isConnected !== true) card?.focus({ preventScroll: true });
    if (confirmation !== '') onDone(confirmation);
    onClose();
  };
  return (
    <dialog ref={dialog} onClose={closed} aria-labelledby="action-title">
      <form onSubmit={run} noValidate>
        <h2 id="action-title">{preview?.title ?? LABELS[action.kind]}</h2>
        {action.kind === 'scale' && (
          <label>
            Instances
            <input
              type="number"
              min="0"
              defaultValue={action.count}
              onInput={(event) => setAction({ ...action, count: event.currentTarget.valueAsNumber })}
            />
          </label>
        )}
        <Effects preview={preview} error={error} />
        <footer>
          <button type="button" onClick={() => dialog.current?.close()}>
            Close
          </button>
          {error !== undefined && (
            <button type="button" onClick={() => setAction({ ...action })}>
              Try again
            </button>
          )}
          <button ref={confirm} class="primary" disabled={preview === undefined}>
            {LABELS[action.kind]}
          </button>
        </footer>
      </form>
    </dialog>
  );
}

function Effects({ preview, error }: { preview: Preview | undefined; error: string | undefined }): VNode {
  if (preview === undefined) return error === undefined ? <Loading /> : <Failure error={error} />;
  return (
    <div>
      <ul>
        {preview.effects.map((text) => (
          <li key={text}>{text}</li>
        ))}
      </ul>
      <code>{preview.command}</code>
    </div>
  );
}
