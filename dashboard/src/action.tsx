// Actions that ask for a confirmation. The dialog keeps the action that it was opened with, whatever the cluster does meanwhile.
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { type Problem, send } from "./api";
import { ProblemNote, TokenForm } from "./parts";
import { Store, useStore } from "./store";
import { address } from "./view";

interface Action {
  label: string;
  question: string;
  act: [method: string, path: string, body?: object];
}

const proposed = new Store<Action | undefined>(undefined);

// `name` tells the buttons of a table apart for a screen reader.
export const Act = ({ name, ...action }: Action & { name?: string }) => (
  <button onClick={() => proposed.set(action)} aria-label={name && `${action.label} ${name}`}>
    {action.label}
  </button>
);

function Dialog({ action: { label, question, act } }: { action: Action }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const sending = useRef(false); // A second click can arrive before the button is rendered as disabled.
  const [busy, setBusy] = useState(false);
  const [problem, setProblem] = useState<Problem>();
  const close = () => dialog.current?.close();
  useLayoutEffect(() => dialog.current?.showModal(), []);
  useEffect(() => address.subscribe(close), []);
  const confirm = async () => {
    if (sending.current) return;
    setBusy((sending.current = true));
    setProblem(undefined);
    try {
      await send(...act);
      close();
    } catch (error) {
      setProblem(error as Problem);
      setBusy((sending.current = false));
    }
  };
  return (
    <dialog ref={dialog} onClose={() => proposed.set(undefined)} aria-label={question}>
      <p>{question}</p>
      {problem && <ProblemNote problem={problem} />}
      {(problem?.status === 401 || problem?.status === 403) && <TokenForm />}
      <div class="tools">
        <button onClick={close}>Back</button>
        <button class="main" disabled={busy} onClick={() => void confirm()}>
          {label}
        </button>
      </div>
    </dialog>
  );
}

// The frame renders the dialog, because a dialog in a table stops being modal when its row moves.
export function Confirmation() {
  const action = useStore(proposed);
  return action ? <Dialog action={action} /> : null;
}
