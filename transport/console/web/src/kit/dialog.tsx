import { type ComponentChildren, createContext } from "preact";
import { useContext, useEffect, useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { refresh, useAction } from "./api";
import { Field } from "./form";
import { type Children, CliHint, type Command, ErrorState, Notice, toast } from "./layout";
import { useSession } from "./session";

const Close = createContext(() => {});

/** A button that opens its child, a dialog that changes something. Absent in read-only mode, or unless `allowed`. */
export function Action(props: Children & { label: string; class?: string; name?: string; allowed?: boolean }) {
  const [open, setOpen] = useState(false);
  if (useSession().read_only || props.allowed === false) return null;
  return (
    <Close.Provider value={() => setOpen(false)}>
      <button
        type="button"
        class={props.class}
        aria-label={props.name}
        aria-haspopup="dialog"
        onClick={() => setOpen(true)}
      >
        {props.label}
      </button>
      {open && props.children}
    </Close.Provider>
  );
}

/** `onClose` is needed only outside an Action. */
type DialogProps = Children & { title: string; wide?: boolean; onClose?: () => void };

export function Dialog({ title, wide, onClose, children }: DialogProps) {
  const ref = useRef<HTMLDialogElement>(null);
  const id = useId();
  const close = useContext(Close);
  useLayoutEffect(() => ref.current?.showModal(), []);
  return (
    <dialog ref={ref} class={wide ? "wide" : undefined} aria-labelledby={id} onClose={onClose ?? close}>
      <h2 id={id}>{title}</h2>
      {children}
      <button type="button" class="quiet close" aria-label="Close" onClick={() => ref.current?.close()}>
        ×
      </button>
    </dialog>
  );
}

type FormProps = DialogProps & { submit: string; done?: string; cli?: Command };
type Submit = { onSubmit: () => unknown; danger?: boolean; disabled?: boolean; onBack?: () => void };

/** A form. Unless `onSubmit` throws or returns false, it closes, shows `done` and reloads the page's data. */
export function FormDialog(props: FormProps & Submit) {
  const { busy, error, run } = useAction();
  const form = useRef<HTMLFormElement>(null);
  const close = () => form.current?.closest("dialog")?.close();
  // A double click or a second Enter on "Preview" must not apply the plan.
  const ignoreRepeat = (event: MouseEvent) => event.detail > 1 && event.preventDefault();
  useLayoutEffect(() => {
    if (props.onBack) form.current?.focus();
  }, [!props.onBack]);
  const submit = (event: Event) => {
    event.preventDefault();
    event.stopPropagation();
    const page = location.pathname;
    void run(async () => {
      if ((await props.onSubmit()) === false) return;
      close();
      if (props.done) toast(props.done);
      if (page === location.pathname) refresh();
      setTimeout(refresh, 500); // brokers learn of a change shortly after the controller has confirmed it
    });
  };
  return (
    <Dialog {...props}>
      <form ref={form} tabIndex={props.onBack && -1} class="stack" onSubmit={submit}>
        {props.children}
        <ErrorState error={error} />
        {props.cli && <CliHint args={props.cli} />}
        <footer>
          <button type="button" onClick={props.onBack ?? close}>
            {props.onBack ? "Back" : "Cancel"}
          </button>
          <button
            type="submit"
            onClick={ignoreRepeat}
            class={props.danger ? "primary danger" : "primary"}
            disabled={busy || props.disabled}
          >
            {props.submit}
          </button>
        </footer>
      </form>
    </Dialog>
  );
}

type PlanProps<T> = FormProps & {
  /** Makes the request: first as a dry run, then for real, with the plan that the user saw. */
  run: (dryRun: boolean, plan?: T) => Promise<T>;
  plan: (plan: T) => ComponentChildren;
  /** Text that the user must type to go on. */
  confirm?: string;
  /** Why the plan cannot be applied, if it cannot. */
  blocked?: (plan: T) => string | false | undefined;
  onDone?: (result: T) => void;
};

/** A destructive action: the fields (children, if any), then the plan, then the change. */
export function PlanDialog<T>(props: PlanProps<T>) {
  const [shown, setShown] = useState<{ plan: T }>();
  const [typed, setTyped] = useState("");
  const first = useAction();
  const preview = async () => {
    setShown({ plan: await props.run(true) });
    return false;
  };
  useEffect(() => {
    if (!props.children) void first.run(preview);
  }, []);
  if (!shown && props.children) return <FormDialog {...props} submit="Preview" onSubmit={preview} />;
  const apply = async () => {
    const result = await props.run(false, shown?.plan);
    props.onDone?.(result);
  };
  const blocked = shown && props.blocked?.(shown.plan);
  const disabled = !shown || !!blocked || typed !== (props.confirm ?? "");
  const back = props.children ? () => setShown(undefined) : undefined;
  return (
    <FormDialog {...props} danger disabled={disabled} onSubmit={apply} onBack={back}>
      <ErrorState error={first.error} />
      {blocked && <Notice tone="warn">{blocked}</Notice>}
      {shown
        ? props.plan(shown.plan)
        : !first.error && (
            <div class="loading" aria-busy="true">
              Planning…
            </div>
          )}
      {props.confirm && <Field label={`Type ${props.confirm} to confirm`} value={typed} onChange={setTyped} />}
    </FormDialog>
  );
}
