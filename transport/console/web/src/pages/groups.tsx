import {
  count,
  Empty,
  Field,
  Loaded,
  Missing,
  Page,
  type Route,
  type Schemas,
  Search,
  Select,
  setParams,
  Table,
  useApi,
  useList,
  useParam,
  withQuery,
} from "../kit";
import { GroupPage } from "./groups_detail";
import { age, GroupState, groupPath, Lag, TopicLinks } from "./groups_parts";

export const routes: Route[] = [
  ["/groups", () => <Groups />],
  ["/groups/:name", (name) => <GroupPage name={name} />],
];

const types = ["classic", "consumer", "share", "streams"];
const states = ["Stable", "Empty", "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling", "NotReady"];
const orAll = (values: string[]) => ({ "": "All", ...Object.fromEntries(values.map((value) => [value, value])) });

function Groups() {
  const list = useList("-lag");
  const filter = { type: useParam("type")[0], state: useParam("state")[0], topic: useParam("topic")[0] };
  const bind = (key: keyof typeof filter) => ({
    value: filter[key],
    onChange: (value: string) => setParams({ [key]: value, offset: "" }),
  });
  const url = withQuery("/groups", { ...list.query, ...filter });
  const full = useApi<Schemas["PageGroupSummary"]>(url);
  // In a large cluster the names arrive long before the lag.
  const measuring = !full.data && !full.error && !filter.topic;
  const brief = useApi<Schemas["PageGroupSummary"]>(measuring ? withQuery(url, { brief: true }) : undefined, 0);
  const groups = measuring ? brief : full;
  const empty = Object.values(filter).some(Boolean) ? (
    <Empty title="No groups match these filters">
      <a href="/groups">Show all groups</a>
    </Empty>
  ) : (
    <Empty title="No groups yet">
      A group appears when a consumer joins it: <code>troupe consume TOPIC -g GROUP</code>
    </Empty>
  );
  return (
    <Page title="Groups" subtitle="Consumer, share and streams groups" cli={["group", "lag"]}>
      <div class="toolbar">
        <Search label="Search groups" value={list.search} onChange={list.setSearch} />
        <Select label="Type" options={orAll(types)} {...bind("type")} />
        <Select label="State" options={orAll(states)} {...bind("state")} />
        <Field label="Topic" placeholder="Exact name" {...bind("topic")} />
        {measuring && (
          <span class="muted" aria-busy="true">
            Measuring lag…
          </span>
        )}
      </div>
      <Missing items={groups.data?.missing} />
      <Loaded of={groups}>
        {({ items, total }) => (
          <Table
            label="Groups"
            rows={items}
            total={total}
            list={list}
            empty={empty}
            columns={[
              { title: "Group", sort: "name", cell: (g) => <a href={groupPath(g.group)}>{g.group}</a> },
              { title: "Type", sort: "type", cell: (g) => g.type || "classic" },
              { title: "State", sort: "state", cell: (g) => <GroupState state={g.state} /> },
              { title: "Topics", cell: (g) => <TopicLinks topics={Object.keys(g.topics)} max={2} /> },
              { title: "Members", sort: "members", numeric: true, cell: (g) => count(measuring ? null : g.members) },
              {
                title: "Lag",
                sort: "lag",
                numeric: true,
                cell: (g) => <Lag lag={g.lag} unknown={g.unknown} beyond={!!g.beyond_end} />,
              },
              { title: "Behind by", numeric: true, cell: (g) => age(g.lag_seconds) },
            ]}
          />
        )}
      </Loaded>
    </Page>
  );
}
