import { assert, Cluster, eventually, secured, test } from "./harness";

test("the overview shows health and moving charts", async ({ page, cluster, open, see, check }) => {
  await cluster.cli("topic create map-orders -p 6");
  const producer = cluster.spawn("produce map-orders");
  await open("/");
  await page.getByText("The cluster is healthy").click();
  await see("every partition accepts acks=all");
  await page.getByText("The cluster is healthy").click();
  await page.getByRole("button", { name: "2 min" }).click();
  await page.waitForURL(/minutes=2/);
  await eventually(async () => {
    producer.child.stdin?.write("order\n".repeat(100));
    assert.match(await page.locator(".legend").first().innerText(), /In [1-9]/);
  });
  await check("overview");
});

test("16: pages name a node that is down, and the map shows the elections", async (fixture) => {
  const { page, cluster, open, see, check } = fixture;
  await cluster.cli("topic create map-clicks -p 6");
  await cluster.cli("topic create map-wide -p 66");
  await page.emulateMedia({ reducedMotion: "no-preference" });
  await open(`${cluster.url("console", 2)}/map`);
  await page.getByLabel("Filter topics").fill("map-");
  await page
    .getByTitle(/^Leader: \d+/)
    .first()
    .waitFor();
  await see("Messages/s");
  await cluster.kill(3);
  await page.waitForFunction(() => document.getAnimations().length > 0);
  await see("Node 3 went down");
  await see(/Leadership moved from node 3 to node [12]/);
  await page.getByLabel("Only problems and moves").check();
  await page.getByTitle("map-clicks:0: Out of the ISR").waitFor();
  await check("map-node-down");
  await open("/");
  await see("Node 3 is down");
  await see(/Not in throughput, latency and lag: .*node 3/);
  await check("overview-node-down");
  await cluster.cli("topic delete map-wide --yes");
});

test("a rebalance shows its plan, then its moves", async ({ page, cluster, open, see, check }) => {
  await cluster.cli("topic create map-skewed -p 3 --replication 1");
  await cluster.cli("topic reassign map-skewed --replicas 1");
  await open("/map?q=map-skewed");
  await page.getByRole("button", { name: "Rebalance" }).click();
  await see("will move while clients keep running");
  await check("map-rebalance");
  await page.getByRole("button", { name: "Start moves" }).click();
  await see(/Moved \d+ partition/);
  await see("Replica added on node 2");
  await cluster.cli("topic delete map-skewed --yes");
});

test("13: a restricted user sees no load and only permitted topics", async ({ page, open, see, signIn }) => {
  const broker = await secured();
  await broker.cli("topic create map-mine map-hidden");
  await signIn(await broker.createUser("map-reader", "read topic:map-mine"));
  await see("charts need DESCRIBE on the cluster");
  await open("/map");
  await see("map-mine");
  assert.doesNotMatch(await page.innerText("main"), /map-hidden|B\/s|Rebalance/);
});

test("no topics, no history, and many topics", async ({ page, open, see, check }) => {
  const empty = await Cluster.start({ settings: { "connect.enable": false, "schema.registry.listeners": "" } });
  await open(`${empty.url()}/map`);
  await see("No partitions yet");
  await check("map-empty");
  await open(empty.url());
  await see("Nothing was produced");
  await check("overview-empty");
  await empty.cli(["topic", "create", ...[..."abcdefghijklmnop"].map((letter) => `map-${letter}`)]);
  await page.route("**/cluster/history*", (route) => route.fulfill({ status: 409, json: { what: "no history" } }));
  await see("Charts are not available");
  await page.getByRole("link", { name: "Open the actor map" }).click();
  await page.getByRole("button", { name: "Next" }).click();
  await see("map-p");
});
