// The check of a page on a phone's screen.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Page } from "playwright-core";

const phone = { width: 390, height: 844 };

/** Names what reaches beyond the screen, or scrolls sideways. Only the map and the topology may scroll. */
function overflows(): string[] {
  const wide = [...document.querySelectorAll<HTMLElement>("html, main *")].filter((element) => {
    const scrolls = /auto|scroll/.test(getComputedStyle(element).overflowX) || element === document.documentElement;
    if (element.closest(".map, .topology, .plot, .sr-only, .record-list .mono *, textarea")) return false;
    const outside = element.getBoundingClientRect().right > innerWidth + 1;
    return outside || (scrolls && element.scrollWidth > element.clientWidth + 1);
  });
  return wide.slice(-3).map((element) => element.outerHTML.slice(0, 200));
}

/** Fails if the page overflows at 390 pixels. Saves NAME-390-THEME.png if E2E_SCREENSHOTS names a directory. */
export async function checkNarrow(page: Page, name: string): Promise<void> {
  const original = page.viewportSize() ?? phone;
  const dir = process.env.E2E_SCREENSHOTS;
  await page.setViewportSize(phone);
  for (const colorScheme of dir ? (["dark", "light"] as const) : (["light"] as const)) {
    if (dir) await page.emulateMedia({ colorScheme });
    await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
    const file = `${name.replace(/\W+/g, "-")}-${phone.width}-${colorScheme}.png`;
    if (dir) await page.screenshot({ path: join(dir, file), fullPage: true, caret: "initial" });
  }
  assert.deepEqual(await page.evaluate(overflows), [], `${page.url()} overflows at ${phone.width} pixels`);
  await page.setViewportSize(original);
}
