import { assert, claimPorts, eventually, Troupe, test } from "./harness";

test("the demo's button kills a node, and no record is lost", async ({ page, open, see, check }) => {
  const port = await claimPorts();
  const demo = new Troupe(["demo", "--console-port", `${port}`, "--port", `${port + 1}`]);
  await demo.until(() => demo.stderr.includes("Stop:"));
  const button = (name: string) => page.getByRole("button", { name });
  const stat = async (name: string) =>
    Number((await page.innerText(`.demo dt:text-is("${name}") + dd`)).replace(/,/g, ""));

  await open(`http://127.0.0.1:${port}/`);
  const links = (nav: string) =>
    page.$$eval(`nav[aria-label="${nav}"] a`, (all) => all.map((a) => (a as HTMLAnchorElement).href));
  const filled = (url: string) =>
    eventually(async () => {
      await open(url);
      // The map lists only the changes that happen while it is open.
      const gaps = page.locator("main .empty, main .notice.bad").filter({ hasNotText: "No changes yet" });
      assert.deepEqual(await gaps.allInnerTexts(), [], url);
      return true;
    });
  const sections = await links("Main");
  assert.ok(sections.length >= 10, `${sections}`);
  for (const section of sections) {
    await filled(section);
    for (const tab of (await links("Views")).slice(1)) await filled(tab);
  }
  const shows = async (path: string, ...texts: (string | RegExp)[]) => {
    await filled(`http://127.0.0.1:${port}${path}`);
    for (const text of texts) await see(text);
  };
  await shows("/mirrors", "store.sales");
  await shows("/migrations", "invoices", "following");
  await shows("/topics/orders", /placed_at/);
  await shows("/topics/payments", /cents/);
  await shows("/topics/dead-letters", /order=\d+;cents/);
  await shows("/topics/signups", /@example\.com/);
  await shows("/topics/store.sales", /article/);

  await open(`http://127.0.0.1:${port}/`);
  await eventually(async () => (await stat("Read back")) > 0);
  await page.getByRole("link", { name: "Open the map" }).click();
  await button("Kill node 2").click();
  await see(/kill -9 \d+/);
  await button("Send SIGKILL").click();
  await see("Node 2 is down. The other nodes now lead its partitions.");
  assert.ok(await button("Kill node 1").isDisabled());
  await button("Restart node 2").click();
  await button("Kill node 1").click({ trial: true });
  const acknowledged = await stat("Acknowledged");
  await eventually(async () => (await stat("Read back")) > acknowledged);
  assert.deepEqual([await stat("Kills"), await stat("Lost")], [1, 0]);
  await see(/PID \d+/);
  await button("Kill actors").click();
  await button("Send SIGKILL").click();
  await eventually(async () => (await stat("Restarts")) === 1);
  const sent = await stat("Trips sent");
  await eventually(async () => (await stat("Counted")) > sent);
  assert.deepEqual([await stat("Lost updates"), await stat("Repeated")], [0, 0]);
  await check("demo");

  await open(`http://127.0.0.1:${port}/groups`);
  for (const group of ["log-archiver", "alert-notifiers", "shop-analytics"]) await see(group);
  await open(`http://127.0.0.1:${port}/schemas`);
  const hinted = new Troupe((await page.innerText(".cli code")).split(" ").slice(1));
  await hinted.exited;
  assert.match(hinted.stdout, /truck-positions-value/);
  await page.close();
  assert.equal(await demo.kill("SIGINT"), 0);
});

test("the button and its routes exist only in the demo", async ({ page, cluster, open }) => {
  await open("/map");
  assert.equal(await page.getByRole("region", { name: "Demo" }).count(), 0);
  await assert.rejects(cluster.api("POST", "/demo/nodes/1/kill"), /status 404/);
});
