import { type Schemas, useApi, withQuery } from "./api";

export type ResourceType = "topic" | "group" | "cluster" | "subject";
/** On a topic, "delete" removes records and "delete_topic" the topic. */
export type Operation =
  "read" | "write" | "create" | "delete" | "delete_topic" | "alter" | "describe" | "describe_configs" | "alter_configs";
export type Can = ((operation: Operation) => boolean) & { loaded: boolean };

/**
 * Tells what the user's ACLs allow on a resource, or without a name on at least one of the type. Asking causes no
 * denial. Nothing is allowed until `loaded`. If the permissions cannot be read, everything is, and the broker decides.
 */
export function useCan(type: ResourceType, name = ""): Can {
  const { data, error } = useApi<Schemas["Permissions"]>(withQuery("/permissions", { type, name }), 30_000);
  const known = data?.type === type && data.name === name ? data.operations : undefined;
  return Object.assign((operation: Operation) => known?.includes(operation) ?? !!error, { loaded: !!(known || error) });
}
