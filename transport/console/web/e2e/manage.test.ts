import type { Locator, Page } from "playwright-core";
import { assert, Cluster, secured, test } from "./harness";

const press = (scope: Page | Locator, name: string) => scope.getByRole("button", { name, exact: true }).click();
const submit = (page: Page, name: string) => press(page.getByRole("dialog"), name);
const markup = "<img src=x onerror=alert(1)>";

async function fill(page: Page, values: Record<string, string>) {
  for (const [label, value] of Object.entries(values)) await page.getByLabel(label, { exact: true }).fill(value);
}

test("manages a user, its ACLs and its quota", async ({ page, open, see, check, signIn }) => {
  const row = page.getByRole("row", { name: /manage-ann/ });
  const remove = async (tab: string, verb: string, plan: string) => {
    await page.getByRole("link", { name: tab, exact: true }).click();
    await press(row, verb);
    await see(plan);
    await submit(page, verb);
    await page.getByRole("dialog").waitFor({ state: "detached" });
    await row.waitFor({ state: "detached" });
  };
  await signIn();
  await open("/security");
  await press(page, "Create user");
  await fill(page, { Name: "manage-ann", Password: "first-password" });
  await submit(page, "Save");
  await press(row, "Change password");
  await fill(page, { Password: "second-password" });
  await submit(page, "Save");
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await check("users");
  const broker = await secured();
  const { status } = await broker.request(`${broker.url()}/api/v1/connectors`, { auth: "manage-ann:second-password" });
  assert.equal(status, 403, "the broker knows the user, but the worker does not");
  await broker.api("GET", "/connectors");

  await row.getByRole("link").click();
  await press(page, "Add ACL");
  await fill(page, { User: "manage-ann", "Resource name": "orders*" });
  await submit(page, "Add");
  await row.waitFor();
  await check("acls");
  await open("/security?tab=check-access&user=manage-ann&name=bills");
  await see("Denied: READ on topic:bills");
  await fill(page, { "Resource name": "orders-eu" });
  await see("Allowed: READ on topic:orders-eu");
  await check("access");

  await page.getByRole("link", { name: "Quotas" }).click();
  await press(page, "Set quota");
  await fill(page, { User: "manage-ann", "Client ID": markup, Limit: "1024" });
  await submit(page, "Save");
  await press(row, "Edit");
  await fill(page, { Limit: "2048" });
  await submit(page, "Save");
  await see("2 KiB/s");
  await check("quotas");
  await remove("Quotas", "Remove", `2 KiB/s from user:manage-ann client:${markup}`);
  await remove("ACLs", "Remove", "Removes every ACL");
  await remove("Users", "Delete", "credentials for SCRAM-SHA-256");
});

test("evolves a schema; situation 12: markup and odd names stay text", async ({ page, open, see, check }) => {
  const subject = "manage/b?c#d";
  const enter = async (...fields: object[]) => {
    await fill(page, { Definition: JSON.stringify({ type: "record", name: "Order", doc: markup, fields }) });
    await submit(page, "Check");
  };
  await open("/schemas");
  await press(page, "Register schema");
  await fill(page, { Subject: subject });
  await enter();
  await submit(page, "Register");
  await press(page, "New version");
  await enter({ name: "total", type: "long" });
  await see("Incompatible");
  await check("schema-form");
  await enter({ name: "total", type: "long", default: 0 });
  await submit(page, "Register");
  await page.locator("ins", { hasText: "total" }).waitFor();
  await see(markup);
  await press(page, "Set compatibility");
  await page.getByLabel("Level").selectOption("FULL");
  await submit(page, "Save");
  await page.locator("dd", { hasText: "FULL" }).waitFor();
  await check("schema");
  await press(page, "Delete");
  await submit(page, "Preview");
  await see("Soft-deletes 2 versions: 1, 2");
  await submit(page, "Delete");
  await page.getByLabel("Show soft-deleted").check();
  await page.getByRole("link", { name: subject }).click();
  await see(markup);
});

test("situation 9: a forbidden or failed registry call spoils one field", async ({ page, open, check, signIn }) => {
  const broker = await secured();
  await broker.api("POST", "/schemas/manage-value", { type: "AVRO", schema: '"string"' });
  const user = await broker.createUser("manage-bob", "read subject:manage-value");
  await broker.cli("acl deny manage-bob describe_configs subject:manage-value");
  await signIn(user);
  await open("/schemas");
  await page.getByRole("row", { name: /manage-value AVRO – 1/ }).waitFor();
  await page.getByRole("link", { name: "manage-value" }).click();
  await page.locator("pre .code-string", { hasText: '"string"' }).waitFor();
  const failed = { subject: "manage-value", type: "AVRO", versions: [1], missing: ["the compatibility level"] };
  await page.route("**/api/v1/schemas?*", (route) => route.fulfill({ json: { items: [failed], total: 1 } }));
  await open("/schemas");
  await page.getByRole("row", { name: /manage-value AVRO unavailable 1/ }).waitFor();
  await check("schemas");
});

test("creates, repairs, pauses and deletes a connector", async ({ page, cluster, open, see, check }) => {
  await cluster.cli("topic create manage-lines");
  await cluster.cli("produce manage-lines", '{"schema":{"type":"string"},"payload":"x"}\n');
  await open("/connectors");
  await press(page, "Create connector");
  await page.getByLabel("Plugin").selectOption("file-sink");
  await fill(page, { "Another setting": "api.password" });
  await submit(page, "Add setting");
  await fill(page, { "tasks.max": "many", Name: "manage/sink", topics: "manage-lines", "api.password": "hunter2" });
  await page.locator("[aria-invalid=true]").first().waitFor();
  await check("connector-form");
  await fill(page, { "tasks.max": "1", "file (required)": cluster.dir });
  await submit(page, "Create");
  await see("Task 0 reports an error");
  await see("[hidden]");
  await check("connector");
  await press(page, "Edit");
  await fill(page, { "file (required)": `${cluster.dir}/lines` });
  await submit(page, "Save");
  await page.getByRole("row", { name: "Task 0 running" }).waitFor();
  for (const action of ["Pause", "Resume", "Restart"]) await press(page, action);
  await see("Restart requested");
  await open("/connectors");
  await check("connectors");
  await page.getByRole("link", { name: "manage/sink" }).click();
  await press(page, "Delete");
  await see("Stops 1 task");
  await submit(page, "Delete");
  await see("Deleted manage/sink");
});

test("shows a migration's progress, failures and cutover", async ({ open, see, check }) => {
  const settings = { "connect.enable": false, "schema.registry.listeners": "" };
  const [source, target] = [await Cluster.start({ settings }), await Cluster.start({ settings })];
  const sides = `--from ${source.address("kafka")} --to ${target.address("kafka")}`;
  await open(`${target.url()}/migrations`);
  await see("troupe migrate plan");
  await source.cli("topic create orders clash");
  await source.cli("produce orders", "x\n");
  await target.cli("topic create clash");
  await target.cli("produce clash", "own\n");
  source.spawn(`migrate start ${sides}`);
  await see("is not a mirror topic");
  await source.cli(`migrate cutover ${sides} --topics orders`);
  await see("cut over");
  await check("migrations");
});

test("says what is off, then shows and pauses a mirror", async ({ page, cluster, open, see, check }) => {
  const target = await Cluster.start({ settings: { "connect.enable": false, "schema.registry.listeners": "" } });
  const advice = {
    schemas: "schema.registry.listeners",
    connectors: "connect.enable",
    "security?tab=acls": "--secure",
    mirrors: "--from",
  };
  for (const [path, text] of Object.entries(advice)) {
    await open(`${target.url()}/${path}`);
    await see(text);
  }
  await cluster.cli("topic create manage-mirrored");
  await cluster.cli("produce manage-mirrored", "x\n");
  cluster.spawn(`mirror --from ${cluster.address("kafka")} --to ${target.address("kafka")} --topics manage-mirrored`);
  await check("mirrors-empty");
  await see("manage-mirrored");
  await check("mirrors");
  for (const action of ["Pause", "Resume"]) await press(page, action);
  await see("Resume requested");

  await open("/mirrors");
  await press(page, "Create mirror");
  await fill(page, { Name: "manage-back", topics: "manage-none" });
  await page.getByLabel("source.cluster.alias").fill("west");
  await page.getByLabel("source.cluster.bootstrap.servers").fill(target.address("kafka"));
  await submit(page, "Create");
  await see("Saved the connector");
  await open("/mirrors");
  await see("west → this cluster");
  await cluster.api("DELETE", "/connectors/manage-back");
});
