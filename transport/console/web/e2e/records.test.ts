import { readFileSync } from "node:fs";
import type { Page } from "playwright-core";
import { assert, eventually, secured, test } from "./harness";

const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).last().click();
const field = (page: Page, label: string) => page.getByLabel(label, { exact: true });
const cells = (page: Page, column: number) => page.locator(`.record-list td:nth-child(${column})`);
const keysAre = (page: Page, count: number, first: string) =>
  eventually(async () => {
    const keys = await cells(page, 4).allTextContents();
    assert.deepEqual([keys.length, keys[0]], [count, first]);
  });

test("produces, shows, exports and imports awkward records", async ({ page, cluster, open, see, check }) => {
  const markup = "<img src=x onerror=alert(1)>";
  await cluster.cli("topic create records-form -p 1");
  await open("/topics/records-form");
  await see("No records");
  await check("records-empty");
  const large = { key: markup, value: `${"x ".repeat(9000)}the end` };
  await cluster.api("POST", "/topics/records-form/records?atomic=false", [large, { key: null, value: "" }]);
  await click(page, "Produce record");
  await field(page, "Key").fill("null");
  await field(page, "Value format").selectOption("null");
  for (const n of [1, 2]) {
    await click(page, "Add header");
    await field(page, `Header ${n} name`).fill(markup);
  }
  await field(page, "Header 2 value format").selectOption("null");
  await check("records-produce");
  await click(page, "Produce");
  await keysAre(page, 3, "null");
  const badges = page.locator(".record-list .badge"); // The list is loaded twice after a change.
  await eventually(async () => assert.deepEqual(await badges.allTextContents(), ["null", "null", "empty"]));
  await click(page, "Open offset 2 of partition 0");
  await see("Value (tombstone)");
  assert.deepEqual(await page.locator(".record-panel td").allTextContents(), [markup, "empty", markup, "null"]);
  await click(page, "Close");
  await click(page, "Open offset 0 of partition 0");
  await click(page, "Load full record");
  await see("the end");
  await click(page, "Close");

  await click(page, "Export");
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByText("Download").click()]);
  await click(page, "Close");
  await click(page, "Import");
  await page.getByLabel("JSON Lines file").setInputFiles(await download.path());
  await click(page, "Preview");
  await see("3 records will be appended");
  await click(page, "Import");
  await keysAre(page, 6, "null");
});

test("pages and searches a transactional topic", async ({ page, cluster, open, see, check }) => {
  await cluster.cli("topic create records-orders -p 3");
  const now = Date.now() - 1000;
  const order = (n: number) => ({ key: `order-${n}`, value: { id: n, customer: `c-${n % 7}` }, timestamp: now + n });
  const lines = Array.from({ length: 70 }, (_, n) => JSON.stringify(order(n)));
  await cluster.cli("produce records-orders -J --transaction", lines.join("\n"));
  await eventually(async () => {
    const all = await cluster.api<{ records: [] }>("GET", "/topics/records-orders/records?limit=99");
    assert.equal(all.records.length, 70);
  });
  await open("/topics/records-orders");
  await keysAre(page, 50, "order-69");
  await click(page, "Next");
  await keysAre(page, 20, "order-19");
  await field(page, "Show").selectOption("time");
  await field(page, "Time (UTC)").fill(new Date(now + 60).toISOString());
  await click(page, "Search");
  await keysAre(page, 10, "order-60");
  await check("records");

  await page.route(/key=order-64/, () => {}, { times: 1 }); // a search that does not finish
  await field(page, "Match").selectOption("key");
  await field(page, "Filter").fill("order-64");
  await Promise.all([page.waitForRequest(/key=order-64/), click(page, "Search")]);
  await Promise.all([page.waitForEvent("requestfailed"), click(page, "Stop")]);
  await click(page, "Resume");
  await keysAre(page, 1, "order-64");
  await see("--key order-64");
});

test("produces with a schema, and decodes each field on its own", async ({ page, cluster, open, see, check }) => {
  await cluster.cli("topic create records-avro -p 1");
  const schema = JSON.stringify({ type: "record", name: "Order", fields: [{ name: "id", type: "long" }] });
  await cluster.json("registry", "POST", "/subjects/records-avro-value/versions", { schema });
  await open("/topics/records-avro");
  await click(page, "Produce record");
  await field(page, "Key format").selectOption("base64");
  await field(page, "Key").fill("AAD///8C"); // an unknown schema ID
  await field(page, "Value format").selectOption("schema");
  await field(page, "Value").fill('{"id":9007199254740993}');
  await click(page, "Produce");
  await click(page, "Open offset 0 of partition 0");
  await see('"id": 9007199254740993');
  await see("Cannot decode the key");
  await check("records-one");
});

test("a tail says what it skipped, and ends when its ACL is revoked", async ({ page, open, see, check, signIn }) => {
  const broker = await secured();
  await broker.cli("topic create records-tail -p 1");
  await signIn(await broker.createUser("records-reader", "read topic:records-tail", "describe topic:records-tail"));
  await open("/topics/records-tail?start=live");
  await see("Waiting for new records");
  await broker.cli("produce records-tail --transaction", "busy\n".repeat(1000));
  await see("Skipped 500 offsets");
  await broker.cli("acl deny records-reader read topic:records-tail");
  await page.getByRole("alert").getByText("read topic").first().waitFor();
  await see("Stopped");
  await check("records-tail");
});

test("pages over offset gaps, searches in every mode and exports CSV", async ({ page, cluster, open }) => {
  await cluster.cli("topic create records-gaps -p 1");
  for (const first of [0, 20, 40]) {
    const lines = Array.from({ length: 20 }, (_, n) => JSON.stringify({ key: `k${first + n}`, value: `=${n}+1` }));
    await cluster.cli("produce records-gaps -J --transaction", lines.join("\n")); // its marker takes an offset
  }
  await eventually(async () => {
    const all = await cluster.api<{ records: [] }>("GET", "/topics/records-gaps/records?limit=99");
    assert.equal(all.records.length, 60);
  });
  await open("/topics/records-gaps");
  await keysAre(page, 50, "k59");
  await field(page, "Show").selectOption("offset");
  await field(page, "Offset").fill("42");
  await click(page, "Search");
  await keysAre(page, 20, "k40");
  await field(page, "Show").selectOption("oldest");
  await keysAre(page, 50, "k0");
  await field(page, "Filter").fill("=7+");
  await click(page, "Search");
  await keysAre(page, 3, "k7");
  await field(page, "Match").selectOption("regex");
  await field(page, "Filter").fill("^k[12]9$");
  await click(page, "Search");
  await keysAre(page, 2, "k19");

  await click(page, "Export");
  await field(page, "Format").selectOption("csv");
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByText("Download").click()]);
  const csv = readFileSync(await download.path(), "utf8").replaceAll('"', "");
  assert.match(csv, /^partition,.*\r\n0,19,.*,k19,text,'=19\+1,text,\r\n0,30,.*,k29,text,'=9\+1,text,\r\n$/);
});

test("leaving the page cancels a running search", async ({ page, cluster, open }) => {
  await cluster.cli("topic create records-left -p 1");
  await open("/topics/records-left");
  await page.route(/contains=endless/, () => {});
  await field(page, "Filter").fill("endless");
  await Promise.all([page.waitForRequest(/contains=endless/), click(page, "Search")]);
  const cancelled = page.waitForEvent("requestfailed", (request) => request.url().includes("endless"));
  await page.getByRole("link", { name: "Topics", exact: true }).first().click();
  assert.equal((await cancelled).failure()?.errorText, "net::ERR_ABORTED");
});
