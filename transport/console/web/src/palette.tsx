import { useState } from "preact/hooks";
import { Dialog, Empty, navigate, path, segment, useApi, withQuery } from "./kit";
import { sections } from "./sections";

function useMatches(area: string, kind: string, search: string) {
  const url = search ? withQuery(`/${area}`, { q: search, sort: "name", limit: 6 }) : undefined;
  const items = useApi<{ items: Record<string, string>[] }>(url, 0).data?.items ?? [];
  return items
    .flatMap((item) => item[kind.toLowerCase()] ?? [])
    .map((name) => ({ label: name, kind, href: path`/${area}/${segment(name)}` }));
}

/** Goes to a page, topic or group by name. */
export function Palette({ onClose }: { onClose: () => void }) {
  const [search, setSearch] = useState("");
  const [position, setPosition] = useState(0);
  const found = [
    ...sections.map((section) => ({ ...section, kind: "Page" })),
    ...useMatches("topics", "Topic", search),
    ...useMatches("groups", "Group", search),
  ].filter(({ label }) => label.toLowerCase().includes(search.toLowerCase()));
  const onKeyDown = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: -1, Enter: 0 }[event.key];
    const current = found[position];
    if (step === undefined || !current) return;
    event.preventDefault();
    if (step) return setPosition((position + step + found.length) % found.length);
    onClose();
    navigate(current.href);
  };
  return (
    <Dialog title="Go to" onClose={onClose}>
      <div class="palette">
        <input
          role="combobox"
          aria-label="Page, topic or group"
          placeholder="Page, topic or group"
          aria-expanded={found.length > 0}
          aria-controls="matches"
          aria-activedescendant={found[position] && `match-${position}`}
          value={search}
          onKeyDown={onKeyDown}
          onInput={(event) => {
            setSearch(event.currentTarget.value);
            setPosition(0);
          }}
        />
        <div id="matches" role="listbox" aria-label="Matches" hidden={!found.length}>
          {found.map(({ label, kind, href }, i) => (
            <a key={href} id={`match-${i}`} role="option" aria-selected={i === position} href={href} onClick={onClose}>
              {label} <small class="muted">{kind}</small>
            </a>
          ))}
        </div>
        {!found.length && <Empty title="No matches" />}
      </div>
    </Dialog>
  );
}
