// The API of the browser tests. They run one at a time and share a cluster, so each area prefixes the names it creates.
import assert from "node:assert/strict";
import { it } from "node:test";
import type { Page } from "playwright-core";
import { checkAccessibility, closeBrowser, loaded, newContext, saveScreenshots } from "./browser";
import { Cluster, type User } from "./cluster";
import { checkNarrow } from "./narrow";
import { running, startTimeout } from "./process";

export { claimPorts, eventually, Troupe } from "./process";
export { assert, Cluster, checkNarrow, loaded };

export type Fixture = {
  /** A tab in a new browser profile. */
  page: Page;
  /** Three nodes without authentication. */
  cluster: Cluster;
  /** Loads a URL, or a path on node 1 or on the broker of the last signIn, and waits for its data. */
  open(path: string): Promise<void>;
  /** Waits until the text is visible. */
  see(text: string | RegExp): Promise<void>;
  /** Runs axe-core, checks the layout at 390 pixels, and saves screenshots if they were requested. */
  check(name: string): Promise<void>;
  /** Declares browser errors that the test provokes. */
  allow(error: RegExp): void;
  /** Signs in to the secured broker, by default as the super user. */
  signIn(user?: User): Promise<void>;
};

let shared: Promise<Cluster> | undefined;
let secure: Promise<Cluster> | undefined;

/** The shared broker with TLS, SCRAM and ACLs. It starts on first use. */
export function secured(): Promise<Cluster> {
  secure ??= Cluster.start({ secure: true, shared: true });
  return secure;
}

export async function shutdown(): Promise<void> {
  await Promise.all([closeBrowser(), ...[...running].map((troupe) => troupe.kill())]);
}

/** Declares a test. Unless it calls check, axe-core examines the page on which it ends. */
export function test(name: string, body: (fixture: Fixture) => Promise<void>): void {
  if (!new RegExp(process.env.E2E_ONLY ?? "").test(name)) return;
  it(name, { timeout: 3 * startTimeout }, async (t) => {
    const problems: string[] = [];
    shared ??= Cluster.start({ nodes: 3, shared: true });
    const [cluster, context] = await Promise.all([shared, newContext((problem) => problems.push(problem))]);
    t.after(async () => {
      await context.unrouteAll({ behavior: "ignoreErrors" });
      await context.close();
      await Promise.all([...running].filter((troupe) => !troupe.shared).map((troupe) => troupe.kill()));
    });
    await cluster.restart();
    const page = await context.newPage();
    const state: State = { base: cluster.url(), checked: false, allowed: [] };
    const unexpected = () => [
      ...new Set(problems.filter((problem) => !state.allowed.some((pattern) => pattern.test(problem)))),
      ...cluster.crashes(),
    ];
    try {
      await body(newFixture(page, cluster, state));
      if (!state.checked && !page.isClosed() && page.url() !== "about:blank") await checkAccessibility(page);
      assert.ok(unexpected().length === 0, "the browser or a node reported errors");
    } catch (error) {
      const text = await page.innerText("body", { timeout: 5000 }).catch(String);
      await saveScreenshots(page, `failed-${name}`).catch(() => {});
      const shown = `${page.url()} shows: ${text.replace(/\s+/g, " ").slice(0, 2000)}`;
      throw new Error([error instanceof Error ? error.stack : error, ...unexpected(), shown].join("\n"));
    }
  });
}

type State = { base: string; checked: boolean; allowed: RegExp[] };

function newFixture(page: Page, cluster: Cluster, state: State): Fixture {
  const open = async (path: string) => {
    await page.goto(new URL(path, state.base).href);
    await loaded(page);
  };
  return {
    page,
    cluster,
    open,
    see: (text) => page.getByText(text).filter({ visible: true }).first().waitFor(),
    allow: (error) => state.allowed.push(error),
    async check(name) {
      state.checked = true;
      await loaded(page);
      await saveScreenshots(page, name);
      await checkAccessibility(page);
      await checkNarrow(page, name);
    },
    async signIn(user) {
      const broker = await secured();
      const { name, password } = user ?? broker.admin;
      state.base = broker.url();
      await page.context().clearCookies();
      await open("/");
      await page.getByLabel(/^User/).fill(name);
      await page.getByLabel("Password").fill(password);
      await page.getByRole("button", { name: "Sign in" }).click();
      await page.getByRole("button", { name: "Sign out" }).waitFor();
    },
  };
}
