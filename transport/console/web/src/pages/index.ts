// The routes of each area.
export { routes as brokers } from "./brokers";
export { routes as connectors } from "./connectors";
export { routes as groups } from "./groups";
export { routes as map } from "./map";
export { routes as migrations } from "./migrations";
export { routes as mirrors } from "./mirrors";
export { routes as overview } from "./overview";
export { routes as schemas } from "./schemas";
export { routes as security } from "./security";
export { routes as topics } from "./topics";
export { routes as transactions } from "./transactions";
