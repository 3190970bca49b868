// One Chromium, and the checks that apply to every page.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, extname, join } from "node:path";
import axe from "axe-core";
import { type Browser, type BrowserContext, chromium, type Page, type Route } from "playwright-core";
import { startTimeout, timeout } from "./process";

const viewport = { width: 1440, height: 900 };
let browser: Promise<Browser> | undefined;

export async function closeBrowser(): Promise<void> {
  await (await browser)?.close();
}

/** Opens a browser profile whose errors, CSP violations and requests to other hosts are passed to report. */
export async function newContext(report: (problem: string) => void): Promise<BrowserContext> {
  browser ??= chromium.launch({
    executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium-headless-shell",
    timeout: startTimeout,
    args: [
      "--disable-gpu",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
      "--host-resolver-rules=MAP kafka.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
    ],
  });
  const context = await (await browser).newContext({
    viewport,
    locale: "en-US",
    timezoneId: "UTC",
    reducedMotion: "reduce",
    ignoreHTTPSErrors: true, // A secure broker creates its own CA.
    permissions: ["clipboard-read", "clipboard-write"],
  });
  context.setDefaultTimeout(timeout);
  context.on("weberror", (event) => report(`uncaught: ${event.error().stack}`));
  context.on("console", (message) => {
    const { url } = message.location();
    // Chromium logs every 4xx response, but the API's refusals are ordinary results that pages display.
    const refusal = url.includes("/api/v1/") && /status of 4\d\d/.test(message.text());
    if (message.type() === "error" && !refusal) report(`${message.text()} ${url}`);
  });
  context.on("request", (request) => {
    const { origin, protocol } = new URL(request.url());
    if (request.isNavigationRequest() || !protocol.startsWith("http")) return;
    if (origin !== new URL(request.frame().url()).origin) report(`request to another host: ${request.url()}`);
  });
  await context.addInitScript(() => {
    document.addEventListener("securitypolicyviolation", (event) => {
      console.error(`CSP violation: ${event.violatedDirective} ${event.blockedURI}`);
    });
  });
  if (process.env.E2E_DEV) await context.route(/^https?:\/\/[^/]+\/(?!api\/)/, serveFreshBundle);
  return context;
}

/** Serves what run.mjs built, under the broker's CSP. */
async function serveFreshBundle(route: Route): Promise<void> {
  if (route.request().isNavigationRequest()) {
    const headers = { "content-security-policy": (await route.fetch()).headers()["content-security-policy"] ?? "" };
    return route.fulfill({ path: join(tmpdir(), "dist/index.html"), headers });
  }
  const path = join(tmpdir(), "dist", basename(route.request().url()));
  return extname(path) && existsSync(path) ? route.fulfill({ path }) : route.fallback();
}

/** Waits until the page has a heading and nothing is loading. */
export async function loaded(page: Page): Promise<void> {
  await page.locator('body:has(h1):not(:has([aria-busy="true"]))').waitFor();
}

/** Fails on serious and critical axe-core findings. */
export async function checkAccessibility(page: Page): Promise<void> {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  const violations = await page.evaluate<axe.Result[]>(
    'axe.run({ resultTypes: ["violations"], preload: false }).then((results) => results.violations)',
  );
  const findings = violations
    .filter(({ impact }) => impact === "serious" || impact === "critical")
    .flatMap(({ id, nodes }) => nodes.slice(0, 3).map((node) => `${id}: ${node.html}\n${node.failureSummary}`));
  assert.ok(findings.length === 0, `axe-core on ${page.url()}:\n${findings.join("\n")}`);
}

/** Saves NAME-WIDTH-THEME.png if E2E_SCREENSHOTS names a directory. */
export async function saveScreenshots(page: Page, name: string): Promise<void> {
  const dir = process.env.E2E_SCREENSHOTS;
  if (!dir) return;
  const original = page.viewportSize() ?? viewport;
  for (const width of [768, viewport.width]) {
    await page.setViewportSize({ ...viewport, width });
    for (const colorScheme of ["dark", "light"] as const) {
      await page.emulateMedia({ colorScheme });
      await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
      const path = join(dir, `${name.replace(/\W+/g, "-")}-${width}-${colorScheme}.png`);
      await page.screenshot({ path, fullPage: true, caret: "initial" });
    }
  }
  await page.setViewportSize(original);
}
