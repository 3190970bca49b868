import { match, type Route } from "./kit";
import * as areas from "./pages";

export const routes: Route[] = Object.values(areas).flat();

/** The sidebar's entries. An icon is an SVG path in a 24 by 24 box. */
export const sections = [
  { label: "Overview", href: "/", icon: "M3 12h4l3-8 4 16 3-8h4" },
  { label: "Actor map", href: "/map", icon: "M9 3h6v6H9zM2 16h6v5H2zM16 16h6v5h-6zM12 9v3M5 16v-4h14v4" },
  { label: "Brokers", href: "/brokers", icon: "M3 4h18v7H3zM3 13h18v7H3zM7 7.5h.1M7 16.5h.1" },
  { label: "Topics", href: "/topics", icon: "m12 3 9 5-9 5-9-5zM3 12l9 5 9-5M3 16l9 5 9-5" },
  { label: "Groups", href: "/groups", icon: "M9 4a4 4 0 1 0 .1 0M2 21c0-8 14-8 14 0M17 4c3 2 3 6 0 8M19 16q3 1 3 5" },
  { label: "Schemas", href: "/schemas", icon: "M9 4H6v6l-3 2 3 2v6h3M15 4h3v6l3 2-3 2v6h-3" },
  { label: "Connectors", href: "/connectors", icon: "M9 2v5M15 2v5M6 7h12v4a6 6 0 0 1-12 0zM12 17v5" },
  { label: "Mirrors", href: "/mirrors", icon: "M9 9h12v12H9zM5 15H3V3h12v2" },
  { label: "Migrations", href: "/migrations", icon: "M3 12h12l-4-4M15 12l-4 4M15 4h6v16h-6" },
  { label: "Transactions", href: "/transactions", icon: "M4 8h16l-4-4M20 16H4l4 4" },
  { label: "Security", href: "/security", icon: "m12 3 8 3c0 8-2 12-8 15-6-3-8-7-8-15zM9 12l2 2 4-4" },
].filter(({ href }) => routes.some(([pattern]) => match(pattern, href)));
