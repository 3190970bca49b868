import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Page } from "playwright-core";
import { assert, Cluster, eventually, test } from "./harness";

/** Clicks a button of the open dialog, or of the page if there is none. */
const press = (page: Page, name: string) =>
  page.locator("dialog, main:not(:has(dialog))").getByRole("button", { name, exact: true }).click();

test("a topic is created, grown, trimmed as planned and deleted", async ({ page, cluster, open, see, check }) => {
  await open("/topics");
  await press(page, "Create topic");
  await page.getByLabel("Name").fill("topics-orders");
  await page.getByLabel("Partitions").fill("1");
  await page.getByLabel("Settings").fill("retention.ms");
  await press(page, "Create");
  await see("not of the form key=value");
  await check("topic-create");
  await page.getByLabel("Settings").fill("retention.ms=3600000");
  await press(page, "Create");
  await see("Created topics-orders");
  await cluster.cli("produce topics-orders", "a\nb\nc\n");
  await cluster.cli("group seek topics-reader -t topics-orders --to earliest");
  await open("/topics?q=topics-orders");
  await page.getByRole("row", { name: /topics-orders Healthy .*B 1 3$/ }).waitFor();
  await check("topics");
  await page.getByRole("link", { name: "topics-orders" }).click();
  await page.getByRole("link", { name: "Consumers" }).click();
  await page.getByRole("row", { name: /^topics-reader .* 3$/ }).waitFor();
  await page.getByRole("link", { name: "Partitions" }).click();

  await press(page, "Trim");
  await page.getByLabel("Delete records before").fill("end");
  await press(page, "Preview");
  await see("0 → 3");
  await page.keyboard.press("Enter"); // must not apply the plan
  await cluster.cli("produce topics-orders", "after the plan\n");
  await press(page, "Delete records");
  await see(/^Offset range1$/);
  for (const name of ["Add partitions", "Preview", "Add partitions"]) await press(page, name);
  await see(/^Partitions2$/);
  await check("topic-partitions");

  await press(page, "Delete");
  await see("permanently deletes 2 partitions");
  assert.ok(await page.getByRole("button", { name: "Delete topic" }).isDisabled());
  await page.getByLabel("to confirm").fill("topics-orders");
  await press(page, "Delete topic");
  await see("Deleted topics-orders");
  assert.doesNotMatch(await cluster.cli("topic list"), /topics-orders/);
});

test("counts are labelled as offsets, and a setting returns to unset", async ({ page, cluster, open, see, check }) => {
  await cluster.cli("topic create topics-state --set cleanup.policy=compact");
  await cluster.cli("produce topics-state --key k", "1\n2\n");
  await open("/topics/topics-state?tab=settings&q=retention");
  await see("Compacted");
  await see(/^Offset range2$/);
  await press(page, "Edit retention.ms");
  await page.getByLabel("Value").fill("9007199254740993");
  for (const name of ["Preview", "Apply"]) await press(page, name);
  await page.getByRole("row", { name: /^retention.ms \w.+ 9007199254740993 topic/ }).waitFor();
  await check("topic-settings");
  for (const name of ["Unset retention.ms", "Apply"]) await press(page, name);
  await page.getByRole("row", { name: /^retention.ms .+ 7 d default/ }).waitFor();
});

test("a tiered topic shows both tiers, and the overview shows the store", async ({ page, open, see, check }) => {
  const store = pathToFileURL(mkdtempSync(join(tmpdir(), "store-"))).href;
  const settings = { "remote.storage.url": store, "remote.storage.upload.interval.ms": 100 };
  const broker = await Cluster.start({ settings });
  await broker.cli("topic create history -c remote.storage.enable=true");
  await broker.cli("produce history", "a\nb\nc\n");
  await eventually(async () => (await broker.cli("topic describe history -o json")).includes('tiered_offset": 2'));
  await open(`${broker.url()}/topics/history?tab=partitions`);
  await see(/^Remote size[1-9]\d* B$/);
  await page.getByRole("row", { name: /Local start Last tiered Local size Remote size$/ }).waitFor();
  await page.getByRole("row", { name: / 3 0 2 \d+ B [1-9]\d* B$/ }).waitFor();
  await check("topic-tiers");

  await page.route("**/api/v1/cluster/tiering", async (route) => {
    const problems = [{ node: 1, kind: "denied", partition: -1, reason: "<b>refused</b>", next: "fix the policy" }];
    await route.fulfill({ json: { ...(await broker.api<object>("GET", "/cluster/tiering")), problems } });
  });
  await open(`${broker.url()}/`);
  await page.getByRole("row", { name: `1 ${store} Writable` }).waitFor();
  await see("<b>refused</b>");
  await check("overview-tiering");
  await page.close();
});

test("the overview shows the backup and its restores", async ({ page, open, see, check }) => {
  const settings = {
    "remote.storage.url": pathToFileURL(mkdtempSync(join(tmpdir(), "store-"))).href,
    "backup.enable": "true",
    "backup.interval.ms": 100,
    "backup.encryption.key": "k".repeat(32),
  };
  const broker = await Cluster.start({ settings });
  await broker.cli("topic create history");
  await broker.cli("produce history", "a\nb\nc\n");
  await broker.cli("backup status --wait 1m");
  await broker.cli("topic restore history --as earlier --wait 1m");
  await page.route("**/api/v1/cluster/backup", async (route) => {
    const problems = ["<b>refused</b>"];
    await route.fulfill({ json: { ...(await broker.api<object>("GET", "/cluster/backup")), problems } });
  });
  await open(`${broker.url()}/`);
  await see(/^Last restore point.+ ago$/);
  await see("<b>refused</b>");
  await page.getByRole("row", { name: /^earlier .+ Independent/ }).waitFor();
  await check("overview-backup");
  await page.close();
});

test("a topic shows its Iceberg table and the queries for it", async ({ page, cluster, open, see, check }) => {
  await cluster.cli("topic create topics-table");
  const query = "SELECT * FROM iceberg_scan('/tables/kafka/topics-table') LIMIT 10;";
  const table = { namespace: "kafka", name: "topics-table", state: "stopped", mode: "append", query };
  const figures = { lag: 3, lag_seconds: 0, last_commit_age_seconds: 5, rows: 7, bytes: 9, dead_letters: 2 };
  const texts = { problem: "<b>refused</b>", advice: "fix the policy", dead_letter_query: "SELECT 'dead'" };
  await page.route("**/api/v1/topics/topics-table", async (route) => {
    const topic = await cluster.api<object>("GET", "/topics/topics-table");
    await route.fulfill({ json: { ...topic, iceberg: { ...table, ...figures, ...texts } } });
  });
  await open("/topics/topics-table");
  await see("Table stopped");
  await page.getByRole("link", { name: "Iceberg" }).click();
  for (const text of [query, ...Object.values(texts), /^Rows7$/, /^Lag3 offsets$/]) await see(text);
  assert.equal(await page.getByRole("button", { name: "Copy query" }).count(), 2);
  await check("topic-iceberg");
});

test("auxiliary topics are listed only on request or in a search", async ({ page, cluster, open }) => {
  await cluster.cli("topic create 0-shop 0-shop-sums-changelog");
  const changelog = page.getByRole("link", { name: "0-shop-sums-changelog" });
  await open("/topics");
  await page.getByRole("link", { name: "0-shop", exact: true }).waitFor();
  assert.equal(await changelog.count(), 0);
  await page.getByLabel("Show internal topics").check();
  await changelog.waitFor();
  await open("/topics?q=0-shop");
  await changelog.waitFor();
  await cluster.cli("topic delete 0-shop 0-shop-sums-changelog --yes");
});
