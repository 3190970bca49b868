import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { it } from "node:test";
import type { Page } from "playwright-core";
import { assert, test } from "./harness";

const press = (page: Page, name: string) =>
  page.locator("dialog, main:not(:has(dialog))").getByRole("button", { name, exact: true }).click();

/** A tab in a profile with another time zone. */
async function inTokyo(beside: Page): Promise<Page> {
  const page = await beside.context().browser()?.newPage({ timezoneId: "Asia/Tokyo" });
  assert.ok(page);
  const fresh = (url: string) => join(tmpdir(), "dist", basename(url));
  if (process.env.E2E_DEV)
    await page.route("**/assets/*", (route) => route.fulfill({ path: fresh(route.request().url()) }));
  return page;
}

it("parses what it formats, in every zone", async (t) => {
  Object.defineProperty(globalThis, "localStorage", { value: { getItem: () => null }, configurable: true });
  const [format, parse] = await Promise.all([import("../src/kit/format"), import("../src/kit/parse")]);
  const zone = process.env.TZ;
  t.after(() => (zone ? Object.assign(process.env, { TZ: zone }) : delete process.env.TZ));
  for (const TZ of ["UTC", "Asia/Kathmandu", "America/St_Johns", "Europe/Berlin"]) {
    process.env.TZ = TZ;
    for (let time = 0; time < 2e12; time += 7_777_777_777) {
      assert.equal(parse.parseTime(format.timestamp(time)), time, `${TZ} ${time}`);
      assert.equal(parse.parseTime(format.clock(time), time + 60_000), time - (time % 1000), `${TZ} ${time}`);
    }
  }
  const positions = {
    "2026-07-01 10:00": "2026-07-01T08:00:00.000Z",
    "2026-01-01": "2025-12-31T23:00:00.000Z",
    "2026-07-01T10:00:00.123456-0330": "2026-07-01T13:30:00.123Z",
    "2026-07-01 10:00:00 UTC": "2026-07-01T10:00:00.000Z",
    "2026-03-29 02:30": undefined, // the clocks skip it
    "2026-02-30": undefined,
    "9,007,199,254,740,993": "9007199254740993",
    "+1,000": "+1000",
    "1,5": undefined,
    "1.5": undefined,
    "1.5 h": "-90m",
    "5 min ago": "-5m",
    "-1h30m": "-1h30m",
    end: "end",
  };
  for (const [text, want] of Object.entries(positions)) assert.equal(parse.parsePosition(text), want, text);
  for (const n of [0, 1000, 1536, 1.5 * 2 ** 30, 1000 * 2 ** 40]) assert.equal(parse.parseBytes(format.bytes(n)), n);
  for (const n of [1, 1500, 90_000, 1200 * 864e5]) assert.equal(parse.parseDuration(format.duration(n)), n);
  assert.equal(parse.settingValue("retention.ms", "-1"), "-1");
  assert.equal(parse.settingValue("retention.bytes", "7 d"), "7 d");
});

test("one remembered zone applies to charts and inputs", async ({ page: utc, cluster }) => {
  const page = await inTokyo(utc);
  const day = new Date(Date.now() - 864e5).toJSON().slice(0, 10);
  const at = (hour: string) => `${JSON.stringify({ value: hour, timestamp: Date.parse(`${day}T${hour}:00:00Z`) })}\n`;
  await cluster.cli("topic create inputs-times -p 1");
  await cluster.cli("produce inputs-times -J", ["00", "05", "12"].map(at).join(""));
  await cluster.cli("group seek inputs-reader --to 0 --topic inputs-times");
  const noon = Date.parse(`${day}T12:00:00Z`) / 1000;
  const points = [noon - 60, noon, noon + 60].map((time) => ({ time, lag: 3 }));
  const json = { points, events: [{ time: noon, nodes_down: [2] }] };
  await page.route("**/groups/inputs-reader/history", (route) => route.fulfill({ json }));
  await page.addInitScript(() => {
    const { fillText } = CanvasRenderingContext2D.prototype;
    CanvasRenderingContext2D.prototype.fillText = function (text, x, y) {
      this.canvas.dataset.drawn += ` ${text}`;
      fillText.call(this, text, x, y);
    };
  });
  const expect = async (zone: string, clock: string, effect: string) => {
    await page.goto(`${cluster.url()}/groups/inputs-reader`);
    await page.locator(".chart footer", { hasText: `${clock} Node 2 went down${zone}` }).waitFor();
    await page.locator(`canvas[data-drawn*="${clock}"]`).waitFor();
    await press(page, "Reset offsets");
    await page.getByLabel("Move to").selectOption("time");
    await page.getByLabel("Time", { exact: true }).fill(`${day} 10:00`);
    await press(page, "Preview");
    await page.getByText(effect).waitFor();
    await page.keyboard.press("Escape");
  };
  await expect("Asia/Tokyo", "21:00:00", "Skips 1 record");
  await page.getByRole("button", { name: "Local time (Asia/Tokyo)" }).click();
  await page.locator('canvas[data-drawn*="12:00:00"]').waitFor();
  await expect("UTC", "12:00:00", "Skips 2 records");
  await page.context().close();
});

test("inputs accept grouped digits, sizes and durations", async ({ page, cluster, open, see }) => {
  await cluster.cli("topic create inputs-units -p 1");
  await cluster.cli("produce inputs-units", "x\n".repeat(1500));
  await cluster.cli("group seek inputs-units --to 0 --topic inputs-units");
  await open("/groups/inputs-units");
  await press(page, "Reset offsets");
  await page.getByLabel("Move to").selectOption("offset");
  await page.getByLabel("Offset", { exact: true }).fill("1,23");
  await press(page, "Preview");
  await see("“1,23” is not a valid offset");
  await page.getByLabel("Offset", { exact: true }).fill("1,234");
  await press(page, "Preview");
  await see("Skips 1,234 records");

  await open("/topics/inputs-units?tab=settings");
  for (const [key, text] of Object.entries({ "retention.bytes": "1.5 GiB", "retention.ms": "14 d" })) {
    await press(page, `Edit ${key}`);
    await page.getByLabel("Value", { exact: true }).fill(text);
    for (const name of ["Preview", "Apply"]) await press(page, name);
    await see(`Changed ${key}`);
  }
  await see("1610612736");
  await see("1209600000");
  await press(page, "Trim");
  await page.getByLabel("Delete records before").fill("1,001");
  await press(page, "Preview");
  await see("0 → 1,001");

  await open("/security?tab=quotas");
  await press(page, "Set quota");
  await page.getByLabel("Client ID").fill("inputs-client");
  await page.getByLabel("Limit").fill("1.5 MiB/s");
  await press(page, "Save");
  await page.getByRole("row", { name: /inputs-client .* 1.5 MiB\/s/ }).waitFor();
  await cluster.cli("quota remove client:inputs-client producer_byte_rate");
});
