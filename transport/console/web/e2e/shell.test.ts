import { crawl, populate } from "./crawl";
import { assert, eventually, loaded, secured, test } from "./harness";

test("works with the keyboard alone", async ({ page, cluster, open, see, check }) => {
  const { keyboard } = page;
  const focused = (selector: string) => page.locator(`${selector}:focus`).waitFor();
  await cluster.cli("topic create shell-keys");
  await open("/topics");
  await keyboard.press("Tab");
  await focused("a.skip");
  await keyboard.press("Enter");
  await focused("main");
  await keyboard.press("Tab");
  await focused('button:text("Create topic")');
  await keyboard.press("Enter");
  await focused("dialog input");
  await keyboard.press("Escape");
  await focused('button:text("Create topic")');
  await keyboard.press("/");
  await focused("input[type=search]");

  await keyboard.press("Control+k");
  await focused("dialog input");
  await keyboard.press("ArrowDown");
  await page.getByRole("option", { name: "Actor map", selected: true }).waitFor();
  await keyboard.insertText("shell-keys");
  await page.getByRole("option", { name: "shell-keys", selected: true }).waitFor();
  await check("palette");
  await keyboard.press("Enter");
  await page.getByRole("heading", { name: "shell-keys" }).waitFor();
  await page.goBack();
  await page.getByRole("heading", { name: "Topics" }).waitFor();
  await page.getByRole("button", { name: "Copy" }).press("Enter");
  await see("Copied");
  const command = await page.evaluate(() => navigator.clipboard.readText());
  assert.match(await cluster.cli(command.replace(/^troupe /, "")), /shell-keys/);
});

test("follows the system's theme until the user switches it", async ({ page, open, see }) => {
  const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
  await open("/no/such/page");
  await see("Page not found");
  const light = await background();
  await page.emulateMedia({ colorScheme: "dark" });
  await eventually(async () => (await background()) !== light);
  await page.getByRole("button", { name: "Switch theme" }).click();
  await eventually(async () => (await background()) === light);
  await open("/no/such/page");
  assert.equal(await background(), light);
});

test("every page is accessible in the dark theme and fits 768 pixels", async ({ page, cluster, open, check }) => {
  const pages = await populate(cluster, "shell-dark");
  await open("/");
  await page.getByRole("button", { name: "Switch theme" }).click();
  await page.setViewportSize({ width: 768, height: 900 });
  await crawl(page, pages, async (path) => {
    await eventually(() => page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
    await check(`dark${path}`);
  });
});

test("a dialog stays open while the page reloads its data", async ({ page, signIn, allow }) => {
  const pages = await populate(await secured(), "shell-dialogs");
  await signIn();
  allow(/status of 503/);
  let failing = false;
  await page.route(/\/api\/v1\//, (route) => (failing ? route.fulfill({ status: 503 }) : route.fallback()));
  const reload = async () => {
    await Promise.all([page.waitForResponse(/\/api\/v1\//), page.evaluate(() => dispatchEvent(new Event("refresh")))]);
    await loaded(page);
  };
  const opened = new Set<string>();
  const closed: string[] = [];
  await crawl(page, pages, async (path) => {
    const buttons = page.locator('main button[aria-haspopup="dialog"]');
    for (const label of new Set(await buttons.allInnerTexts())) {
      const name = `${path.split("/")[1]}: ${label}`;
      if (opened.has(name)) continue;
      opened.add(name);
      await buttons.getByText(label, { exact: true }).first().click();
      const dialog = await page.waitForSelector('dialog[open]:not(:has([aria-busy="true"]))');
      for (failing of [true, false]) await reload();
      if (!(await dialog.evaluate((element) => element.isConnected))) closed.push(name);
      await page.keyboard.press("Escape");
      await page.locator("dialog").waitFor({ state: "detached" });
    }
  });
  assert.deepEqual(closed, []);
  for (const name of ["topics: Export", "topics: Produce record", "groups: Reset offsets", "security: Change password"])
    assert.ok(opened.has(name), `${name} is not among ${[...opened]}`);
});

test("ten tabs tail a topic while another one browses", async ({ page, cluster, open, see }) => {
  await cluster.cli("topic create shell-tabs");
  const tabs = [];
  for (let i = 0; i < 10; i++) {
    const tab = await page.context().newPage();
    await tab.goto(`${cluster.url()}/topics/shell-tabs?start=live`);
    await loaded(tab);
    tabs.push(tab);
  }
  await open("/topics?q=shell-tabs");
  await see("shell-tabs");
  await cluster.cli("produce shell-tabs", "for-every-tab\n");
  for (const tab of tabs) await tab.getByText("for-every-tab").waitFor();
});

test("every node shows the whole cluster, and names a node that is down", async (t) => {
  const { page, cluster, open, see } = t;
  const pages = await populate(cluster, "shell-outage");
  for (const id of cluster.ids) {
    await open(cluster.url("console", id));
    await see("3 of 3");
    for (const other of cluster.ids) await see(cluster.address("kafka", other));
  }
  await open("/");
  await cluster.kill(3);
  t.allow(/status of 50[234]/); // Requests can fail until leadership has moved.
  await see("Node 3 is down");
  await t.check("node-down");
  await crawl(page, pages, async (path) => {
    await eventually(async () => assert.deepEqual(await page.getByRole("alert").allInnerTexts(), []));
    if (path === pages[0]) await see("shell-outage-payload");
  });
});

test("browsing creates no group or topic, and commits no offset", async ({ page, cluster, open, see }) => {
  const pages = await populate(cluster, "shell-passive");
  const groups = async () => (await cluster.cli("group list")).match(/^\S+/gm) ?? [];
  const before = new Set<string>(await groups());
  const offsets = await cluster.cli("group export shell-passive");
  for (const path of pages.slice(0, 2)) {
    await open(path);
    await see("shell-passive-payload");
  }
  for (const path of ["/topics/shell-absent", "/topics/shell-absent/records", "/groups/shell-absent"])
    assert.equal((await page.request.get(`${cluster.url()}/api/v1${path}`)).status(), 404, path);
  for (const group of await groups()) assert.ok(before.has(group), `browsing created ${group}`);
  assert.equal(await cluster.cli("group export shell-passive"), offsets);
  assert.doesNotMatch(await cluster.cli("topic list"), /shell-absent/);
});
