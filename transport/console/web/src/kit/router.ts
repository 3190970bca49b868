import { type ComponentChildren, options } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";

/** The path under which a proxy serves the console, such as "/kafka", or "". Only this file and api.ts know of it. */
export const base = new URL("..", (document.currentScript as HTMLScriptElement).src).pathname.slice(0, -1);

/** Adds the prefix to a path that starts at the console's root. */
export const withBase = (url: string) => (/^\/(?!\/)/.test(url) ? base + url : url);

// Every link and image gets the prefix, so that no page can forget it.
options.vnode = ({ type, props }) => {
  const name = type === "a" ? "href" : type === "img" ? "src" : "";
  const attributes = props as Record<string, unknown>;
  if (typeof attributes[name] === "string") attributes[name] = withBase(attributes[name]);
};

/** A page. Each `:parameter` of the pattern is passed to `render`, decoded, in order. */
export type Route = [pattern: string, render: (...parameters: string[]) => ComponentChildren];

export function match(pattern: string, pathname: string): string[] | undefined {
  try {
    return new RegExp(`^${pattern.replace(/:\w+/g, "([^/]+)")}/?$`).exec(pathname)?.slice(1).map(decodeURIComponent);
  } catch {
    return undefined; // a malformed escape
  }
}

export function navigate(url: string, replace = false) {
  history[replace ? "replaceState" : "pushState"](null, "", withBase(url));
  dispatchEvent(new PopStateEvent("popstate"));
}

/** Follows plain links to pages without loading the document again. */
export function followLink(event: MouseEvent) {
  const link = (event.target as Element).closest("a");
  const written = link?.getAttribute("href") ?? "";
  const href = written.startsWith(`${base}/`) ? written.slice(base.length) : written;
  if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  if (!/^(\?|\/(?!\/|api\/|assets\/))/.test(href) || link?.hasAttribute("download")) return;
  event.preventDefault();
  navigate(href);
}

/** The page's URL, without the prefix. */
export function useLocation(): URL {
  const [, setHref] = useState(location.href);
  useLayoutEffect(() => {
    const update = () => setHref(location.href);
    addEventListener("popstate", update);
    return () => removeEventListener("popstate", update);
  }, []);
  const url = new URL(location.href);
  url.pathname = url.pathname.slice(base.length);
  return url;
}

/** Changes query parameters of the page's URL; an empty value removes one. */
export function setParams(values: Record<string, string>) {
  const url = new URL(location.href);
  for (const [name, value] of Object.entries(values)) {
    if (value) url.searchParams.set(name, value);
    else url.searchParams.delete(name);
  }
  navigate(url.href, true);
}

/** State that is kept in the URL, so that a link restores it. */
export function useParam(name: string, initial = ""): [string, (value: string) => void] {
  const set = (value: string) => setParams({ [name]: value === initial ? "" : value });
  return [useLocation().searchParams.get(name) ?? initial, set];
}
