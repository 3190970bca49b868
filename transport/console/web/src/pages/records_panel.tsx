import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import type { Children } from "../kit";

type Props = Children & { onClose: () => void; previous?: () => void; next?: () => void };

/** A panel beside the list, which stays usable. The arrow keys, or j and k, move through the list. */
export function RecordPanel({ children, onClose, previous, next }: Props) {
  const panel = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    if (!(document.activeElement as Element).closest("input, textarea, select")) panel.current?.focus();
  }, []);
  useEffect(() => {
    const keys: Record<string, (() => void) | undefined> = {
      ArrowUp: previous,
      k: previous,
      ArrowDown: next,
      j: next,
      Escape: onClose,
    };
    const onKey = (event: KeyboardEvent) => {
      const busy =
        document.querySelector("dialog[open]") || (event.target as Element).closest("input, textarea, select");
      if (busy || event.ctrlKey || event.metaKey || event.altKey || !keys[event.key]) return;
      event.preventDefault();
      keys[event.key]?.();
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  });
  const button = (label: string, key: string, sign: string, action?: () => void) => (
    <button
      type="button"
      class="small"
      aria-label={label}
      aria-keyshortcuts={key}
      aria-disabled={!action}
      title={`${label} (${key})`}
      onClick={action}
    >
      {sign}
    </button>
  );
  return (
    <aside ref={panel} class="record-panel" aria-label="Record" tabIndex={-1}>
      <header class="row">
        <h2>Record</h2>
        {button("Previous record", "k", "↑", previous)}
        {button("Next record", "j", "↓", next)}
        {button("Close", "Escape", "×", onClose)}
      </header>
      {children}
    </aside>
  );
}
