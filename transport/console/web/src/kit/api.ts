import { useEffect, useState } from "preact/hooks";
import type { components } from "../openapi";
import { base } from "./router";

/** The types of the OpenAPI document, by name. */
export type Schemas = components["schemas"];
export type Query = Record<string, string | number | bigint | boolean | undefined>;

export class ApiError extends Error {
  constructor(
    readonly status: number,
    what: string,
    readonly why = "",
    readonly next = "",
  ) {
    super(what);
  }
}

export const toError = (e: unknown) =>
  e instanceof ApiError ? e : new ApiError(0, e instanceof Error ? e.message : String(e));

/** A template tag that escapes each value as one path segment. */
export const path = (parts: TemplateStringsArray, ...values: (string | number)[]) =>
  String.raw(parts, ...values.map(encodeURIComponent));

/** Appends the parameters that are neither undefined, empty nor false. */
export function withQuery(url: string, query: Query): string {
  const set = Object.entries(query).filter(([, value]) => value !== undefined && value !== "" && value !== false);
  const text = new URLSearchParams(set.map(([key, value]) => [key, String(value)])).toString();
  return text ? url + (url.includes("?") ? "&" : "?") + text : url;
}

// An integer that a double cannot hold stays text.
const exact = (_: string, value: unknown, context?: { source?: string }) =>
  Number.isInteger(value) && !Number.isSafeInteger(value) ? (context?.source ?? value) : value;

async function bodyOf(response: Response) {
  const text = await response.text();
  return text && response.headers.get("Content-Type")?.includes("json") ? JSON.parse(text, exact) : text;
}

/** Calls a route under /api/v1, and throws unless it succeeds. A Blob is sent as it is, any other body as JSON. */
export async function request(method: string, url: string, body?: unknown, signal?: AbortSignal): Promise<Response> {
  const json = body !== undefined && !(body instanceof Blob);
  const response = await fetch(`${base}/api/v1${url}`, {
    method,
    signal,
    // Behind a proxy without TLS, only this header tells the server that the request is not cross-site.
    headers: { "X-Requested-With": "console", ...(json && { "Content-Type": "application/json" }) },
    body: body instanceof Blob ? body : JSON.stringify(body),
  }).catch(() => {
    throw new ApiError(0, "Cannot reach the console's server", "", "check that troupe is running");
  });
  if (response.ok) return response;
  if (response.status === 401 && url !== "/session") dispatchEvent(new Event("unauthenticated"));
  const data = await bodyOf(response);
  // A proxy's own error is a page.
  const other = typeof data === "string" && /^[^<]/.test(data) ? data : `HTTP status ${response.status}`;
  throw new ApiError(response.status, data.what ?? other, data.why, data.next);
}

export const api = <T>(method: string, url: string, body?: unknown, signal?: AbortSignal): Promise<T> =>
  request(method, url, body, signal).then(bodyOf);

export type Resource<T> = { data?: T; error?: ApiError; reload: () => void };

/** Reloads every resource on the page. */
export const refresh = () => dispatchEvent(new Event("refresh"));

/**
 * Loads a route, and again every `interval` ms (0: once) while the tab is visible. Nothing is loaded without a URL.
 * The last data stays while only the query changes, and through a failure of the server.
 */
export function useApi<T>(url: string | undefined, interval = 5000): Resource<T> {
  const route = url?.split("?")[0];
  const [state, setState] = useState<{ route?: string; data?: T; error?: ApiError }>({});
  const [round, setRound] = useState(0);
  const reload = () => setRound((n) => n + 1);
  useEffect(() => {
    if (!url) return;
    const controller = new AbortController();
    const { signal } = controller;
    let timer = 0;
    const poll = () =>
      document.hidden ? document.addEventListener("visibilitychange", poll, { once: true, signal }) : load();
    const load = async (): Promise<void> => {
      try {
        const data = await api<T>("GET", url, undefined, signal);
        if (!signal.aborted) setState({ route, data });
      } catch (e) {
        const error = toError(e);
        const transient = error.status === 0 || error.status >= 500;
        if (!signal.aborted) setState((old) => ({ ...(transient && old.route === route && old), route, error }));
      }
      if (interval && !signal.aborted) timer = window.setTimeout(poll, interval);
    };
    addEventListener("refresh", reload, { signal });
    void load();
    return () => {
      controller.abort();
      clearTimeout(timer);
    };
  }, [url, interval, round]);
  return state.route === route ? { data: state.data, error: state.error, reload } : { reload };
}

/** Tracks a user's action. `run` never throws: it sets `error`. */
export function useAction() {
  const [state, setState] = useState<{ busy?: boolean; error?: ApiError }>({});
  const run = async (action: () => unknown) => {
    setState({ busy: true });
    try {
      await action();
      setState({});
    } catch (e) {
      setState({ error: toError(e) });
    }
  };
  return { ...state, run };
}
