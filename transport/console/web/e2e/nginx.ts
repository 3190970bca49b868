// A real nginx in front of the console.
import { spawn } from "node:child_process";
import { existsSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "./process";

const unpacked = join(process.env.TROUPE_SERVERS ?? "/var/tmp/troupe-servers", "nginx/usr/sbin/nginx");

/** Serves the location blocks on a loopback port, until the result is called or this process ends. */
export async function startNginx(port: number, locations: string): Promise<() => void> {
  const dir = mkdtempSync(join(tmpdir(), "nginx-"));
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${dir}/${name};`);
  const config = `daemon off; master_process off; pid ${dir}/pid; events {}
    http { access_log off; ${paths.join(" ")} server { listen 127.0.0.1:${port};
    location = /ready { return 204; } ${locations} } }`;
  writeFileSync(join(dir, "nginx.conf"), config);
  const binary = existsSync(unpacked) ? unpacked : "nginx";
  const args = ["--pdeathsig", "KILL", binary, "-e", "stderr", "-c", join(dir, "nginx.conf")];
  const child = spawn("setpriv", args, { stdio: ["ignore", "ignore", "inherit"] });
  child.unref();
  await eventually(async () => child.exitCode !== null || (await fetch(`http://127.0.0.1:${port}/ready`)).ok);
  if (child.exitCode !== null) throw new Error("nginx did not start: run .ci/install");
  return () => child.kill("SIGKILL");
}
