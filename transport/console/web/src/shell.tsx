import { useEffect, useErrorBoundary, useLayoutEffect, useRef, useState } from "preact/hooks";
import {
  api,
  Badge,
  Empty,
  ErrorState,
  fromSegment,
  isUtc,
  match,
  Page,
  switchZone,
  toast,
  toError,
  useLocation,
  useSession,
  zoneName,
} from "./kit";
import { Palette } from "./palette";
import { routes, sections } from "./sections";
import { switchTheme } from "./theme";

function Item({ label, icon }: { label: string; icon: string }) {
  return (
    <>
      <svg viewBox="0 0 24 24" aria-hidden="true">
        <path d={icon} />
      </svg>
      <span>{label}</span>
    </>
  );
}

function Sidebar({ pathname, onGoTo }: { pathname: string; onGoTo: () => void }) {
  const session = useSession();
  const signOut = () =>
    api("DELETE", "/session").then(
      () => location.reload(),
      (e) => toast(toError(e).message),
    );
  return (
    <aside class="sidebar">
      <a class="brand" href="/">
        <img src="/assets/icon.svg" alt="" />
        <span>troupe</span>
      </a>
      <button type="button" class="go-to" aria-keyshortcuts="Control+K" onClick={onGoTo}>
        <Item label="Go to" icon="M11 4a7 7 0 1 0 .1 0M16 16l5 5" />
        <kbd>Ctrl K</kbd>
      </button>
      <nav aria-label="Main">
        {sections.map((s) => (
          <a
            key={s.href}
            href={s.href}
            title={s.label}
            aria-current={s.href === `/${pathname.split("/")[1]}` && "page"}
          >
            <Item {...s} />
          </a>
        ))}
      </nav>
      <div class="row">
        {session.read_only && <Badge tone="warn">Read-only</Badge>}
        {session.user && (
          <small class="muted">
            Signed in as <b>{session.user}</b>
          </small>
        )}
      </div>
      <button type="button" title={isUtc() ? "Switch to local time" : "Switch to UTC"} onClick={switchZone}>
        <Item label={isUtc() ? "Times in UTC" : `Local time (${zoneName()})`} icon="M12 3a9 9 0 1 0 .1 0M12 7v5l3 3" />
      </button>
      <button type="button" onClick={switchTheme}>
        <Item label="Switch theme" icon="M21 13A9 9 0 1 1 11 3a7 7 0 0 0 10 10" />
      </button>
      {session.authentication && (
        <button type="button" onClick={signOut}>
          <Item label="Sign out" icon="M9 4H4v16h5M10 12h11M17 8l4 4-4 4" />
        </button>
      )}
      <div class="row about">
        <a href="/api/v1/openapi.json">OpenAPI</a>
        <a href="/assets/licenses.txt">Licences</a>
      </div>
    </aside>
  );
}

function Toast() {
  const [event, setEvent] = useState<Event>();
  useEffect(() => {
    const timer = setTimeout(() => setEvent(undefined), 4000);
    addEventListener("toast", setEvent);
    return () => {
      clearTimeout(timer);
      removeEventListener("toast", setEvent);
    };
  }, [event]);
  return (
    <div class="toast" aria-live="polite">
      {event instanceof CustomEvent && <p>{event.detail}</p>}
    </div>
  );
}

function Content({ pathname }: { pathname: string }) {
  const [error] = useErrorBoundary((e) => reportError(e));
  if (error)
    return (
      <Page title="This page failed">
        <ErrorState error={toError(error)} />
      </Page>
    );
  for (const [pattern, render] of routes) {
    const parameters = match(pattern, pathname);
    if (parameters) return <>{render(...parameters.map(fromSegment))}</>;
  }
  return (
    <Page title="Page not found">
      <Empty title="There is no page at this address">
        <a href="/">Go to the overview</a>
      </Empty>
    </Page>
  );
}

export function Shell() {
  const { pathname } = useLocation();
  const [palette, setPalette] = useState(false);
  const [, setUtc] = useState(isUtc());
  useEffect(() => {
    const update = () => setUtc(isUtc());
    addEventListener("zone", update);
    return () => removeEventListener("zone", update);
  }, []);
  const main = useRef<HTMLElement>(null);
  const previous = useRef(pathname);
  useLayoutEffect(() => {
    if (previous.current === pathname) return;
    previous.current = pathname;
    main.current?.focus();
    scrollTo(0, 0);
  }, [pathname]);
  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      const slash = event.key === "/" && !(event.target as Element).closest("input, textarea, select, dialog");
      if (!slash && !(event.key === "k" && (event.ctrlKey || event.metaKey))) return;
      event.preventDefault();
      const search = main.current?.querySelector<HTMLElement>("input[type=search]");
      if (slash && search) search.focus();
      else setPalette(true);
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);
  return (
    <div class="shell">
      <a class="skip" href="#main">
        Skip to content
      </a>
      <Sidebar pathname={pathname} onGoTo={() => setPalette(true)} />
      <main id="main" class="stack" ref={main} tabIndex={-1}>
        <Content key={pathname} pathname={pathname} />
      </main>
      {palette && <Palette onClose={() => setPalette(false)} />}
      <Toast />
    </div>
  );
}
