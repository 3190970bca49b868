import { crawl, populate } from "./crawl";
import { assert, type Cluster, eventually, secured, test } from "./harness";

async function denials(broker: Cluster) {
  const { text } = await broker.request(`${broker.url("http")}/metrics`);
  return Number(/^troupe_authorizations_denied_total (\d+)/m.exec(text)?.[1] ?? Number.NaN);
}

const users: Record<string, { acls: (name: string) => string[]; buttons: string[] }> = {
  consumer: { acls: (name) => [`read topic:${name} group:${name}`], buttons: ["Export", "Reset offsets"] },
  producer: {
    acls: (name) => [`write topic:${name} transaction:${name}`],
    buttons: ["Import", "New version", "Produce record", "Register schema"],
  },
  viewer: { acls: (name) => [`describe topic:${name} group:${name} transaction:${name}`], buttons: [] },
  owner: {
    acls: (name) => [`create,delete,alter_configs topic:${name}*`, `delete group:${name}`],
    buttons: ["Create topic", "Delete", "Delete group", "Edit", "Set compatibility", "Trim"],
  },
};

for (const [role, { acls, buttons }] of Object.entries(users)) {
  test(`the ${role} causes no denial and gets only the permitted buttons`, async ({ page, signIn, check }) => {
    const [broker, name] = [await secured(), `permissions-${role}`];
    const pages = await populate(broker, name);
    const user = await broker.createUser(name, ...acls(name));
    const hidden = { consumer: "/transactions/", producer: "/groups/", owner: "/transactions/" }[role];
    const before = await denials(broker);
    await signIn(user);
    const offered = new Set<string>();
    const own = [...pages.filter((path) => !hidden || !path.startsWith(hidden)), "/brokers/1"];
    await crawl(page, own, async (path) => {
      await page.getByText("Watching the group's progress").waitFor({ state: "detached" });
      const labels = await page.locator("main button").allInnerTexts();
      for (const label of labels.filter((text) => changes.test(text))) offered.add(label);
      assert.deepEqual(await page.getByRole("alert").allInnerTexts(), [], path);
      assert.doesNotMatch(await page.innerText("main"), /data is missing|unavailable|AUTHORIZATION|--user/, path);
      assert.equal(
        await denials(broker),
        before,
        `${path} caused a denial:\n${await broker.cli(`why ${name}`).catch(String)}`,
      );
      if (path === own[1]) await check(name);
    });
    assert.deepEqual([...offered].sort(), buttons);
  });
}

const changes =
  /^(Abort|Add|Change|Create|Delete|Edit|Export$|Import|New|Pause|Produce|Reassign|Rebalance|Register|Remove|Reset|Set|Trim)/;

test("a refusal gives no advice about command-line flags", async ({ page, open, see, signIn }) => {
  const broker = await secured();
  await broker.cli("topic create permissions-taken");
  await signIn(await broker.createUser("permissions-creator", "create topic:permissions-t*"));
  await open("/topics");
  await page.getByRole("button", { name: "Create topic" }).click();
  for (const [name, text] of Object.entries({ other: "ask an administrator", "permissions-taken": "already exists" })) {
    await page.getByLabel("Name").fill(name);
    await page.getByRole("button", { name: "Create", exact: true }).click();
    await see(text);
    await eventually(async () => assert.doesNotMatch(await page.getByRole("alert").innerText(), /--/));
  }
});
