// The record browser's panel, decoders, field filters and "produce again".
import type { Page } from "playwright-core";
import { assert, type Cluster, eventually, loaded, secured, test } from "./harness";

const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).last().click();
const field = (page: Page, label: string) => page.getByLabel(label, { exact: true });
const panel = (page: Page) => page.getByRole("complementary", { name: "Record" });
const column = (page: Page, n: number, want: string[]) =>
  eventually(async () =>
    assert.deepEqual(await page.locator(`.record-list td:nth-child(${n})`).allTextContents(), want),
  );

async function fill(cluster: Cluster, topic: string, records: object[]) {
  await cluster.cli(`topic create ${topic} -p 1`);
  await cluster.api("POST", `/topics/${topic}/records?atomic=false`, records);
}

/** The records without their positions and times. */
async function stored(cluster: Cluster, topic: string): Promise<object[]> {
  const lines = (await cluster.cli(`consume ${topic} -e -J`)).trim().split("\n");
  return lines.map((line) => ({ ...JSON.parse(line), topic: undefined, offset: undefined, timestamp: undefined }));
}

test("walks through records, filters by a field, and links to the view", async ({ page, cluster, open, check }) => {
  const markup = "<img src=x onerror=alert(1)>";
  const order = (n: number) => ({
    key: `k${n}`,
    value: `{"cents":${n},"customer":{"name":"${n === 7 ? "Jos\\u00e9" : markup}","tags":["a",null]},"id":9007199254740993}`,
    headers: [{ key: "trace-id", value: `t${n % 2}` }],
  });
  await fill(
    cluster,
    "browse-json",
    Array.from({ length: 60 }, (_, n) => order(n)),
  );
  await open("/topics/browse-json?start=oldest");
  await page.getByRole("cell", { name: "k48", exact: true }).click();
  const at = (offset: number) => panel(page).getByText(`offset ${offset} ·`).waitFor();
  await at(48);
  await click(page, "Next record");
  await at(49);
  await page.keyboard.press("ArrowDown"); // loads the second page
  await at(50);
  await page.getByRole("cell", { name: "k59", exact: true }).waitFor();
  await page.keyboard.press("k");
  await at(49);
  const shown = await panel(page).locator(".json").innerText();
  assert.equal(JSON.parse(shown).customer.name, markup);
  assert.match(shown, /"id": 9007199254740993/);
  await check("browse-panel");
  await click(page, "Fold value.customer");
  await panel(page).getByText("2 fields").waitFor();
  await click(page, "Fold value.customer");
  await page.getByRole("button", { name: "Add the column value.customer.name" }).press("Enter");
  await page.getByRole("button", { name: 'Filter by headers["trace-id"]' }).press("Enter");
  await page.keyboard.press("Escape");
  await panel(page).waitFor({ state: "detached" });
  assert.equal(await field(page, "Field filter").inputValue(), 'headers["trace-id"] == "t1"');

  await field(page, "Field filter").fill('value.cents < 9 && headers["trace-id"] == "t1"');
  await field(page, "Filter").fill("José");
  await click(page, "Search");
  await column(page, 6, ['"José"']);
  await click(page, "Open offset 7 of partition 0");
  await click(page, "Copy link");
  const link = await page.evaluate(() => navigator.clipboard.readText());
  await page.evaluate(() => localStorage.clear());
  await open(link);
  await column(page, 6, ['"José"']);
  await at(7);
  const command = await page.locator(".cli code").first().innerText();
  const words = [...command.matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word);
  assert.equal(JSON.parse(await cluster.cli(words.slice(1))).key, "k7");

  await field(page, "Field filter").fill("value.cnts > 1");
  await click(page, "Search");
  await page.getByText("no such key: cnts").waitFor();
  await field(page, "Field filter").fill("value.cents >");
  await click(page, "Search");
  await page.keyboard.press("Escape");
  await click(page, "Export");
  await click(page, "Download");
  await page.getByRole("dialog").getByText("invalid filter").waitFor();
});

test("guesses decoders, remembers a choice, and reads a .proto file", async ({ page, cluster, open, check }) => {
  const window = { key: "apple", window_start: "2026-01-31T12:00:00.000Z" };
  await fill(cluster, "browse-counts", [
    { key: window, key_decoder: "windowed:text", value: 65, value_decoder: "int64" },
  ]);
  await open("/topics/browse-counts");
  await column(page, 4, [JSON.stringify(window)]);
  await column(page, 5, ["65"]);
  await click(page, "Produce record");
  assert.equal(await field(page, "Value format").inputValue(), "int64");
  await field(page, "Value").fill("1,234");
  await click(page, "Produce");
  await column(page, 5, ["1234", "65"]);
  await field(page, "Values as").selectOption("hex");
  await open("/topics/browse-counts?record=0:0");
  await column(page, 5, ["hex00000000000004d2", "hex0000000000000041"]);
  await check("browse-binary");

  await fill(cluster, "browse-proto", [{ value_base64: "CgIIBQ==" }]);
  await open("/topics/browse-proto");
  await column(page, 5, ['{"1":{"1":5}}']);
  const file = (name: string, text: string) => ({
    name,
    mimeType: "text/plain",
    buffer: Buffer.from(`syntax = "proto3"; ${text}`),
  });
  const order = file("order.proto", 'import "common/money.proto"; message Order { Money total = 1; }');
  await field(page, "Load .proto").setInputFiles([order]);
  await page.getByRole("alert").getByText("common/money.proto").waitFor();
  await field(page, "Load .proto").setInputFiles([order, file("money.proto", "message Money { int64 cents = 1; }")]);
  await column(page, 5, ['{"total":{"cents":5}}']);
  await click(page, "Copy link to this view");
  const link = await page.evaluate(() => navigator.clipboard.readText());
  await page.evaluate(() => localStorage.clear());
  await open(link);
  await click(page, "Open offset 0 of partition 0");
  await click(page, "Produce again");
  await field(page, "Value").fill('{"total":{"cents":6}}');
  await click(page, "Produce");
  await column(page, 5, ['{"total":{"cents":6}}', '{"total":{"cents":5}}']);
});

test("produces with the topic's schema, and accepts what it displays", async ({ page, cluster, open, see, check }) => {
  await cluster.cli("topic create browse-avro -p 1");
  const fields = [
    { name: "at", type: { type: "long", logicalType: "timestamp-micros" } },
    { name: "price", type: { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 } },
  ];
  const schema = JSON.stringify({ type: "record", name: "Sale", fields });
  await cluster.json("registry", "POST", "/subjects/browse-avro-value/versions", { schema });
  await open("/topics/browse-avro");
  await click(page, "Produce record");
  await field(page, "Value format").selectOption("text");
  await see("Its consumers cannot read");
  await field(page, "Value format").selectOption("schema");
  await check("browse-sample");
  await click(page, "Produce");
  const sample = '{"at":"2026-01-31T12:00:00.000000Z","price":0.00}';
  await column(page, 5, [sample]);
  await click(page, "Open offset 0 of partition 0");
  await click(page, "Produce again");
  await field(page, "Value").fill((await field(page, "Value").inputValue()).replace("0.00\n", "19.90\n"));
  await click(page, "Produce");
  await column(page, 5, [sample.replace(":0.00}", ":19.90}"), sample]);
  await page.keyboard.press("Escape");

  const time = await page.locator(".record-list td").first().innerText();
  await field(page, "Show").selectOption("time");
  await field(page, "Time (UTC)").fill(time);
  await click(page, "Search");
  await column(page, 3, ["1"]);
});

test("sends dead letters back with their bytes and headers", async ({ page, cluster, open, see }) => {
  const job = {
    key_base64: "/wA=",
    value: "a\r\nb",
    headers: [
      { key: "h", value: "1\n2" },
      { key: "h", value: null },
    ],
  };
  await fill(cluster, "browse-jobs", [job]);
  const letter = (prefix: string, offset: string) =>
    Object.entries({ topic: "browse-jobs", partition: "0", offset }).map(([name, value]) => ({
      key: prefix + name,
      value,
    }));
  await fill(cluster, "browse-dead", [
    { value: null, headers: letter("__dlq.errors.", "0") },
    { ...job, headers: [...job.headers, ...letter("__connect.errors.", "0")] },
    { value: null, headers: letter("__dlq.errors.", "99") },
  ]);
  for (const offset of [0, 1]) {
    await open(`/topics/browse-dead?record=0:${offset}`);
    await click(page, "Send back to browse-jobs");
    await click(page, "Produce");
    await see(`at offset ${offset + 1}`);
  }
  await open("/topics/browse-dead?record=0:2");
  await click(page, "Send back to browse-jobs");
  await see("the original cannot be read");
  const [first, ...again] = await stored(cluster, "browse-jobs");
  assert.deepEqual(again, [first, first]);

  await open("/topics/browse-jobs?record=0:0");
  await click(page, "Produce again");
  await field(page, "Value").fill("c\nb");
  await click(page, "Produce");
  await see("at offset 3");
  assert.deepEqual((await stored(cluster, "browse-jobs"))[3], { ...first, value: "c\r\nb" });

  await fill(cluster, "browse-bytes", [{ value: "\n\u0003AAA" }]);
  await open("/topics/browse-bytes?record=0:0");
  await click(page, "Produce again");
  assert.equal(await field(page, "Value").inputValue(), "0a 03 41 41 41");
  await click(page, "Add header");
  await click(page, "Produce");
  await see("at offset 1");
  const [original, copy] = await stored(cluster, "browse-bytes");
  assert.deepEqual(copy, original);
});

test("an import that cannot be atomic says so, and readers get no write buttons", async ({
  page,
  open,
  see,
  signIn,
}) => {
  const broker = await secured();
  await fill(broker, "browse-acl", [{ value: "a" }]);
  await signIn(await broker.createUser("browse-user", "read topic:browse-acl"));
  await open("/topics/browse-acl?record=0:0");
  await loaded(page);
  assert.equal(await page.getByRole("button", { name: /Produce|Import/ }).count(), 0);
  await broker.cli("acl allow browse-user write topic:browse-acl");
  await open("/topics/browse-acl");
  await click(page, "Import");
  const buffer = Buffer.from('{"value":"b"}\n{"value":"c"}\n');
  await page.getByLabel("JSON Lines file").setInputFiles({ name: "two.jsonl", mimeType: "text/plain", buffer });
  await click(page, "Preview");
  await see("an atomic import needs WRITE");
  await field(page, "All records or none, in one transaction").uncheck();
  await click(page, "Preview");
  await page.getByRole("dialog").getByRole("button", { name: "Import", exact: true }).click(); // the page has one too
  await column(page, 5, ["c", "b", "a"]);
});
