import type { Page } from "playwright-core";
import { assert, Cluster, eventually, test } from "./harness";

const press = (page: Page, name: string) =>
  page.locator("dialog, main:not(:has(dialog))").getByRole("button", { name, exact: true }).click();
const follow = (page: Page, name: string) => page.getByRole("main").getByRole("link", { name, exact: true }).click();
const firstCells = (page: Page) => page.locator("tbody td:first-child").allInnerTexts();

test("a broker's page shows its disks, and edits a dynamic setting", async ({ page, cluster, open, see, check }) => {
  await cluster.cli("topic create operate-disk-small operate-disk-large -p 1");
  await cluster.cli("produce operate-disk-large", `${crypto.randomUUID()}\n`.repeat(1000));
  await open("/brokers");
  await check("brokers");
  await follow(page, "Node 2");
  await see(`${cluster.dir}/2`);
  await page.getByRole("img", { name: /B of .*B free/ }).waitFor();
  await page.getByLabel("Search topics").fill("operate-disk");
  await eventually(async () => assert.deepEqual(await firstCells(page), ["operate-disk-large", "operate-disk-small"]));
  await check("broker-disks");

  await follow(page, "Settings");
  await page.getByLabel("Search settings").fill("node.id");
  await page.getByRole("row", { name: /^node.id .* 2 broker, at start$/ }).waitFor();
  await page.getByLabel("Search settings").fill("");
  await press(page, "Edit log.retention.ms");
  await page.getByLabel("Value").fill("30 d");
  for (const name of ["Preview", "Apply"]) await press(page, name);
  await page.getByRole("row", { name: /^log.retention.ms .* 30 d broker, dynamic/ }).waitFor();
  assert.doesNotMatch(await cluster.cli("config describe broker/1"), /2592000000/);
  await check("broker-settings");
  for (const name of ["Unset log.retention.ms", "Apply"]) await press(page, name);
  await page.getByRole("row", { name: /^log.retention.ms .* default/ }).waitFor();
  await open("/brokers/9");
  await see("No such broker");
});

test("a topic's important settings come first, and it is reassigned", async ({ page, cluster, open, see, check }) => {
  await cluster.cli("topic create operate-moved -p 2 --replication 1 -c segment.ms=600000");
  await open("/topics/operate-moved?tab=settings");
  await see("retention.ms");
  const rows = await firstCells(page);
  assert.deepEqual(
    rows.slice(0, 3).map((text) => text.split(/\s/)[0]),
    ["segment.ms", "cleanup.policy", "retention.ms"],
  );
  const next = page.getByRole("button", { name: "Next", exact: true });
  while ((await next.count()) && (await next.isEnabled())) {
    await next.click();
    await see(new RegExp(`^${rows.length + 1}–`));
    rows.push(...(await firstCells(page)));
  }
  const idle = rows.map((text) => /^\S+ no effect/.test(text));
  assert.ok(idle.at(-1) && idle.indexOf(true) > idle.lastIndexOf(false));
  await follow(page, "Partitions");
  await press(page, "Reassign");
  await page.getByLabel("Replication factor").fill("2");
  await page.getByLabel("Only on these nodes").fill("2, 3");
  await press(page, "Preview");
  await see("2 partitions will move");
  await check("topic-reassign");
  await press(page, "Start moves");
  await see("Moved 2 partitions");
  type Topic = { partition_list: { replicas: number[] }[] };
  await eventually(async () => {
    const { partition_list } = await cluster.api<Topic>("GET", "/topics/operate-moved");
    assert.deepEqual(
      partition_list.map(({ replicas }) => replicas.sort().join()),
      ["2,3", "2,3"],
    );
  });
  await cluster.cli("topic delete operate-moved --yes");
});

test("groups named . and .. open, and lose a single offset", async ({ page, cluster, open, see }) => {
  await cluster.cli("topic create operate-dots -p 2");
  for (const name of [".", "..", "\uFDD0."])
    await cluster.cli(["group", "seek", name, "--to=0", "--topic=operate-dots"]);
  for (const name of [".", "..", "\uFDD0."]) {
    await open("/groups?topic=operate-dots");
    await follow(page, name);
    await page.reload();
    await page.getByRole("heading", { name, exact: true }).waitFor();
    await see(/^Partitions2$/);
    await press(page, "Delete offset of operate-dots:1");
    await press(page, "Delete");
    await see(/^Partitions1$/);
    await press(page, "Delete group");
    await press(page, "Delete");
    await see("Group deleted");
  }
});

test("charts keep a group's lag and a killed node's disk, and mark the kill", async (t) => {
  const { page, open, see, check } = t;
  type History = { points: { lag: number; stored_bytes: number }[] };
  const cluster = await Cluster.start({
    nodes: 3,
    settings: { "connect.enable": false, "schema.registry.listeners": "" },
  });
  const stored = async () => (await cluster.api<History>("GET", "/cluster/history")).points.map((p) => p.stored_bytes);
  await cluster.cli("topic create events -p 6");
  await cluster.cli("group seek slow --to 0 --topic events");
  await open(`${cluster.url()}/groups/slow`);
  for (const lag of ["1,000", "2,000"]) {
    await cluster.cli("produce events", Array.from({ length: 1000 }, () => `${crypto.randomUUID()}\n`).join(""));
    await see(new RegExp(`^Offsets ${lag}$`));
  }
  const { points } = await cluster.api<History>("GET", "/groups/slow/history");
  assert.ok(points.some(({ lag }) => lag === 1000));

  await open(`${cluster.url()}/?minutes=2`);
  type Disks = { directories: { bytes: number }[] };
  const size = (await cluster.api<Disks>("GET", "/brokers/3/disks")).directories[0]?.bytes ?? 0;
  // Node 3's own history ends with it. The others need some seconds to receive and sample its last size.
  await eventually(async () => ((await stored()).at(-5) ?? 0) >= 3 * size);
  t.allow(/status of 50[234]/);
  await cluster.kill(3);
  await see(/Node 3 went down|\d+ leader changes/);
  await cluster.restart();
  await eventually(async () =>
    assert.match(
      JSON.stringify(await cluster.api("GET", "/cluster/history")),
      /"nodes_down":\[3\].*"nodes_started":\[3\]/,
    ),
  );
  assert.match(JSON.stringify(await cluster.api("GET", "/cluster/history")), /"leader_changes":/);
  const sizes = await stored();
  const full = sizes.slice(sizes.findIndex((n) => n >= 3 * size));
  assert.ok(full.length > 2 && full.every((n) => n >= 3 * size), `disk usage: ${sizes}`);
  await check("overview-marks");
  await open(`${cluster.url()}/groups/slow`);
  await page.locator(".chart footer", { hasText: /Node 3|leader change/ }).waitFor();
  await check("group-history");
  await page.close();
});

test("without a history in the brokers, the page samples the lag", async ({ page, cluster, open, see }) => {
  await cluster.cli("topic create operate-sampled -p 1");
  await cluster.cli("produce operate-sampled", "a\nb\n");
  await cluster.cli("group seek operate-sampled --to 0 --topic operate-sampled");
  await page.route("**/history", (route) => route.fulfill({ status: 409, json: { what: "no history" } }));
  await open("/groups/operate-sampled");
  await see("Lag since this page was opened");
  await see(/^Offsets 2$/);
});

test("a topology with a join, a store and a cycle is drawn without overlaps", async ({
  page,
  cluster,
  open,
  check,
}) => {
  await cluster.cli("topic create operate-app -p 1");
  await cluster.cli("group seek operate-app --to 0 --topic operate-app");
  const group = { ...(await cluster.api<object>("GET", "/groups/operate-app")), streams: true };
  const first = [
    { name: "KSTREAM-SOURCE-0000000000", reads: ["orders", "retries"], next: ["<b>filter</b>", "join"] },
    { name: "<b>filter</b>", next: ["map"] },
    { name: "map", next: ["join"] },
    { name: "customers-source", reads: ["customers"], next: ["join"] },
    { name: "join", next: ["sink"] },
    { name: "sink", writes: "app-by-region-repartition" },
  ];
  const second = [
    { name: "source", reads: ["app-by-region-repartition"], next: ["KSTREAM-AGGREGATE-STATE-0000000007"] },
    { name: "KSTREAM-AGGREGATE-STATE-0000000007", stores: ["totals"], next: ["sink", "retry"] },
    { name: "sink", writes: "revenue" },
    { name: "retry", writes: "retries" },
  ];
  const subtopologies = [
    { id: "0", reads: [], writes: [], changelogs: [], steps: first },
    { id: "1", reads: [], writes: [], changelogs: ["app-totals-changelog"], steps: second },
  ];
  await page.route("**/api/v1/groups/operate-app", (route) => route.fulfill({ json: group }));
  await page.route("**/topology", (route) => route.fulfill({ json: { described: true, subtopologies } }));
  await open("/groups/operate-app?tab=topology");
  const graph = page.getByRole("region", { name: "Topology graph" });
  await graph.locator("text", { hasText: "<b>filter</b>" }).waitFor();
  assert.equal(await graph.locator(".edge").count(), 18);
  const boxes = await graph
    .locator("rect")
    .evaluateAll((all) => all.map((rect) => rect.getBoundingClientRect().toJSON()));
  assert.equal(boxes.length, 17);
  for (const [i, a] of boxes.entries())
    for (const b of boxes.slice(0, i))
      assert.ok(a.right < b.left || b.right < a.left || a.bottom < b.top || b.bottom < a.top);
  await check("topology-graph");
  await graph.getByRole("link", { name: /^revenue/ }).click();
  await page.getByRole("heading", { name: "revenue" }).waitFor();
});

for (const flag of ["--keep-offsets=false", "--keep-offsets"]) {
  test(`a mirror with ${flag} shows its lag, also while paused`, async ({ page, cluster, open, see, check }) => {
    const target = await Cluster.start({ settings: { "connect.enable": false, "schema.registry.listeners": "" } });
    const topic = `operate-mirrored-${flag.length}`;
    await cluster.cli(`topic create ${topic} -p 2`);
    await cluster.cli(`produce ${topic} --transactional-id ${topic}`, "before a marker\n");
    cluster.spawn(
      `mirror --from ${cluster.address("kafka")} --to ${target.address("kafka")} --topics ${topic} ${flag}`,
    );
    await open(`${target.url()}/mirrors`);
    await page.getByRole("row", { name: `${topic} Caught up` }).waitFor();
    await press(page, "Pause");
    await see("paused");
    await eventually(async () => {
      await cluster.cli(`produce ${topic}`, "x\n".repeat(1000));
      await page.getByRole("row", { name: /\d,000$/ }).waitFor({ timeout: 9000 });
    });
    await check("mirrors-lag");
    await page.close();
  });
}

test("two mirror connectors with one alias each show their own lag", async ({ page, cluster, open }) => {
  const target = await Cluster.start({ settings: { "schema.registry.listeners": "" } });
  const names = ["operate-east", "operate-west"];
  await cluster.cli(["topic", "create", ...names, "-p", "1"]);
  for (const name of names)
    await target.api("POST", "/connectors", {
      name,
      topics: name,
      "connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector",
      "source.cluster.alias": "far",
      "replication.factor": "1",
      "source.cluster.bootstrap.servers": cluster.address("kafka"),
      "target.cluster.bootstrap.servers": target.address("kafka"),
    });
  await open(`${target.url()}/mirrors`);
  for (const name of names) {
    const rows = page.getByRole("table", { name: `Topics of ${name}` }).locator("tbody tr");
    await eventually(async () =>
      assert.match((await rows.allInnerTexts()).join(), new RegExp(`^far.${name}\\s+Caught up$`)),
    );
  }
  await page.close();
});

test("the map's legend and changes are above the fold", async ({ page, cluster, open }) => {
  const topics = [..."abcdefghijklmno"].map((letter) => `operate-fold-${letter}`);
  await cluster.cli(["topic", "create", ...topics, "-p", "3"]);
  await open("/map?q=operate-fold");
  for (const part of [page.getByText("In-sync follower", { exact: true }), page.getByText("No changes yet")])
    assert.ok(((await part.boundingBox())?.y ?? 900) < 450);
  await cluster.cli(["topic", "delete", ...topics, "--yes"]);
});
