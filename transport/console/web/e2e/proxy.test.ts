// The console behind nginx, at a name without TLS, where browsers send no Sec-Fetch-Site.
import { readFileSync } from "node:fs";
import { assert, Cluster, claimPorts, eventually, loaded, test } from "./harness";
import { startNginx } from "./nginx";
import { client, resource, startProvider } from "./provider";

const hosts = { "console.allowed.hosts": "kafka.test" };

test("works behind nginx: plain, and under a prefix that it removes or keeps", async ({ page, open, see }) => {
  const broker = await Cluster.start({ secure: true, settings: { ...hosts, "console.path.prefix": "/kept" } });
  await broker.cli("topic create proxied -p 1");
  await broker.cli("produce proxied", "through the proxy\n");
  await broker.cli(["group", "seek", "team/a", "--to", "0", "--topic", "proxied"]);
  const port = await claimPorts();
  const stop = await startNginx(
    port,
    `location / { proxy_pass ${broker.url()}; }
     location /tools/removed/ { proxy_pass ${broker.url()}/; proxy_set_header Host $host; }
     location /kept { proxy_pass ${broker.url()}; proxy_set_header X-Forwarded-For $remote_addr; }`,
  );
  for (const prefix of ["", "/tools/removed", "/kept"]) {
    const root = `http://kafka.test:${port}${prefix}`;
    const outside: string[] = [];
    const watch = (request: { url(): string }) => request.url().startsWith(`${root}/`) || outside.push(request.url());
    page.on("request", watch);
    await open(`${root}/topics/proxied?record=0:0`);
    await page.getByLabel("User").fill(broker.admin.name);
    await page.getByLabel("Password").fill(broker.admin.password);
    await page.getByRole("button", { name: "Sign in" }).click();
    await page.getByRole("complementary", { name: "Record" }).getByText("through the proxy").waitFor();
    await page.getByRole("button", { name: "Export" }).click();
    const [download] = await Promise.all([page.waitForEvent("download"), page.getByText("Download").click()]);
    assert.match(readFileSync(await download.path(), "utf8"), /through the proxy/);
    await page.keyboard.press("Escape");
    for (const link of await page.getByRole("navigation", { name: "Main" }).getByRole("link").all()) {
      await link.click();
      await loaded(page);
      assert.equal(await page.getByText("Page not found").count(), 0);
      const links = await page.locator("a[href]").evaluateAll((all) => all.map((a) => (a as HTMLAnchorElement).href));
      outside.push(...links.filter((href) => !href.startsWith(`${root}/`)));
    }
    if (prefix !== "/tools/removed") {
      await open(`${root}/groups/team%2Fa`); // nginx decodes the slash where it removes a prefix
      await see("proxied");
    }
    await page.getByRole("button", { name: "Sign out" }).click();
    await see("Sign in to troupe");
    page.off("request", watch);
    assert.deepEqual(outside, []);
  }
  stop();
});

test("signs in at an OpenID Connect provider, and refreshes the token", async ({ page, open, see, check }) => {
  const port = await claimPorts();
  const root = `http://kafka.test:${port}/kafka`;
  const provider = await startProvider(port + 1, `${root}/sign-in`, 4);
  const broker = await Cluster.start({
    secure: true,
    settings: {
      ...hosts,
      "sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
      "sasl.oauthbearer.jwks.endpoint.url": `${provider.issuer}/jwks`,
      "sasl.oauthbearer.expected.audience": "kafka",
      "sasl.oauthbearer.expected.issuer": provider.issuer,
      "console.oidc.issuer.url": provider.issuer,
      "console.oidc.client.id": client.id,
      "console.oidc.client.secret": client.secret,
      "console.oidc.scopes": "openid,kafka",
      "console.oidc.parameters": `resource=${resource}`,
    },
  });
  await broker.cli("topic create sso-allowed sso-denied -p 1");
  await broker.cli(`acl allow ${provider.user} describe topic:sso-allowed`);
  const stop = await startNginx(port, `location /kafka/ { proxy_pass ${broker.url()}/; }`);
  const begin = () => page.getByRole("button", { name: "Continue with single sign-on" }).click();

  await open(`${root}/sign-in?code=stolen&state=of-another-browser`);
  await see("did not begin in this browser");
  await open(`${root}/topics?q=sso`);
  await check("sign-in");
  provider.denies = true;
  await begin();
  await see("<b>not today</b>");
  provider.denies = false;
  await page.getByRole("link", { name: "Try again" }).click();
  await begin();
  await see("sso-allowed");
  await see(`Signed in as ${provider.user}`);
  assert.equal(page.url(), `${root}/topics?q=sso`);
  assert.equal(await page.getByText("sso-denied").count(), 0);

  const status = () => page.evaluate(async (url) => (await fetch(url)).status, `${root}/api/v1/topics`);
  await eventually(async () => (await status()) !== 200 || provider.refreshes >= 2);
  assert.equal(await status(), 200);
  provider.revoked = true;
  await eventually(async () => (await status()) === 401);
  await page.reload();
  await see("Sign in to troupe");
  stop();
});
