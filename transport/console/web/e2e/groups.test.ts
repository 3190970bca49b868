import { readFileSync } from "node:fs";
import type { Page } from "playwright-core";
import { assert, eventually, test } from "./harness";
import { joinStreamsGroup, produceHanging } from "./kafka";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const follow = (page: Page, name: string) => page.getByRole("main").getByRole("link", { name, exact: true }).click();

test("situation 12: finds, resets and deletes the group a/b?c#d", async ({ page, cluster, open, see, check }) => {
  await cluster.cli("topic create groups-orders -p 2");
  await cluster.cli("produce groups-orders -p 0", "first\n<b>poison</b>\nthird\n");
  await cluster.cli("produce groups-orders -p 1", "first\nother partition\n");
  await cluster.cli("group seek a/b?c#d --to 1 --topic groups-orders");
  await open("/groups?topic=groups-orders&type=share");
  await see("No groups match");
  await page.getByLabel("Type").selectOption("classic");
  await see("a/b?c#d");
  await check("groups");
  await follow(page, "a/b?c#d");
  await see("<b>poison</b>");
  await see("This group has no members");
  await check("group");
  await button(page, "Next record of groups-orders:1").click();
  await see("other partition");
  const [csv] = await Promise.all([page.waitForEvent("download"), button(page, "Export CSV").click()]);
  assert.match(readFileSync(await csv.path(), "utf8"), /"groups-orders","0","1","3","2"/);

  await button(page, "Reset offsets").click();
  await page.getByLabel("Move to").selectOption("latest");
  await button(page, "Preview").click();
  await see("Skips 2 records");
  await check("group-reset");
  await cluster.cli("produce groups-orders -p 0", "after the preview\n");
  await button(page, "Reset").click();
  await see("after the preview");

  await button(page, "Delete group").click();
  await see("offsets in 2 partitions, with a lag of 1");
  await button(page, "Delete").click();
  await see("Group deleted");
  assert.ok(!(await cluster.cli("group list")).includes("a/b?c#d"));
});

test("situation 1: a group before a commit marker is caught up", async ({ page, cluster, open, see, check }) => {
  await cluster.cli("topic create groups-paid groups-idle -p 1");
  await cluster.cli("produce groups-paid --transactional-id groups/payer", "paid\n");
  await cluster.cli("group seek groups-billing --to 1 --topic groups-paid");
  // The CLI would commit past the marker, so the member reads another topic.
  cluster.spawn("consume groups-idle -g groups-billing -X client.id=<i>billing</i>");
  await eventually(async () =>
    assert.match(
      JSON.stringify(await cluster.api("GET", "/groups/groups-billing")),
      /"Stable".*"committed":1,.*"high_watermark":2/,
    ),
  );
  await open("/groups/groups-billing");
  await see("Caught up");
  await see("Nothing is wrong");
  await follow(page, "Members");
  await see("<i>billing</i>");
  await check("group-members");
  await button(page, "Reset offsets").click();
  await button(page, "Preview").click();
  await see("is in use by 1 member");
  assert.ok(await button(page, "Reset").isDisabled());

  await open("/transactions");
  await check("transactions");
  await follow(page, "groups/payer");
  await see("Producer epoch");
  await check("transaction");
});

test("shows dead letters, tasks and a topology", async ({ page, cluster, open, see, check }) => {
  const dlq = "-c errors.deadletterqueue";
  await cluster.cli(`topic create groups-jobs dlq.groups -p 1 ${dlq}.group.enable=true`);
  await cluster.cli("produce groups-jobs", "broken job\n");
  await cluster.cli(`group alter groups-workers ${dlq}.topic.name=dlq.groups ${dlq}.copy.record.enable=true`);
  await cluster.cli("share offsets groups-workers --to earliest --topic groups-jobs");
  await cluster.cli("consume groups-jobs --share groups-workers -n 1 --ack reject");
  await cluster.cli("consume dlq.groups -o start -n 1");
  await open("/groups/groups-workers?tab=dead-letters");
  await see("broken job");
  await check("group-dead-letters");

  await cluster.cli("group alter groups-app -c streams.initial.rebalance.delay.ms=0");
  await eventually(async () => {
    await joinStreamsGroup(cluster, "groups-app", "groups-jobs");
    assert.match(JSON.stringify(await cluster.api("GET", "/groups/groups-app")), /"active"/);
  });
  assert.match(await cluster.cli("group lag"), /groups-app/);
  await open("/groups/groups-app?tab=tasks");
  await see("process-1");
  await follow(page, "Topology");
  await see("groups-jobs");
  await check("group-topology");
});

test("aborts a hanging transaction", async ({ page, cluster, open, see, check }) => {
  const verification = "transaction.partition.verification.enable";
  await cluster.cli("topic create groups-hung -p 1");
  await cluster.cli(`config alter cluster --set ${verification}=false`);
  await eventually(async () => {
    await produceHanging(cluster, "groups-hung");
    assert.match(JSON.stringify(await cluster.api("GET", "/open-transactions?q=groups-hung")), /"hanging"/);
  }).finally(() => cluster.cli(`config alter cluster --unset ${verification}`));
  await open("/transactions?tab=open-and-hanging");
  await button(page, "Abort").click();
  await see("abort marker to groups-hung:0");
  await check("transaction-abort");
  await page.getByRole("dialog").getByRole("button", { name: "Abort" }).click();
  await see("Transaction aborted");
  assert.doesNotMatch(await cluster.cli("txn hanging --all"), /groups-hung/);
});

test("resets a share group whose next record is a tombstone", async ({ page, cluster, open, see }) => {
  await cluster.cli("topic create groups-queue -p 1");
  await cluster.cli("produce groups-queue -J", '{"key":"job","value":"x"}\n{"key":"job","value":null}\n');
  await cluster.cli("share offsets groups-takers --to 1 --topic groups-queue");
  await open("/groups/groups-takers");
  await button(page, "Reset offsets").click();
  await button(page, "Preview").click();
  await button(page, "Reset").click();
  await see("Offsets reset");
  assert.equal(await cluster.cli("consume groups-queue --share groups-takers -n 1 -f %o"), "0");
});

test("sorts a group's partitions", async ({ page, cluster, open }) => {
  await cluster.cli("topic create groups-a groups-b -p 1");
  await cluster.cli("produce groups-a", "1\n");
  await cluster.cli("produce groups-b", "1\n2\n");
  await cluster.cli("group seek groups-sorted --to 0 --topic groups-a --topic groups-b");
  const topics = (want: string[]) =>
    eventually(async () =>
      assert.deepEqual(await page.locator('table[aria-label="Partitions"] td:first-child').allInnerTexts(), want),
    );
  await open("/groups/groups-sorted");
  await topics(["groups-b", "groups-a"]);
  await button(page, "Sort by topic").click();
  await topics(["groups-a", "groups-b"]);
});
