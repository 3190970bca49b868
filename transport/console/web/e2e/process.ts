// Child processes, their ports, and waiting for conditions.
import { type ChildProcess, spawn } from "node:child_process";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { setTimeout } from "node:timers/promises";

/** Bounds every wait, in milliseconds. It is generous for loaded machines; E2E_TIMEOUT overrides it. */
export const timeout = Number(process.env.E2E_TIMEOUT ?? 60_000);
/** Bounds starting a cluster or the browser. */
export const startTimeout = Math.max(timeout, 120_000);

/** Repeats attempt until it neither throws nor returns false. */
export async function eventually<T>(attempt: () => T | Promise<T>, limit = timeout): Promise<T> {
  const deadline = Date.now() + limit;
  for (let backoff = 25; ; backoff = Math.min(2 * backoff, 400)) {
    try {
      const result = await attempt();
      if (result === false) throw new Error(`still false: ${attempt}`);
      return result;
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
    await setTimeout(backoff);
  }
}

/**
 * Reserves 31 ports from the returned one on, in a pool of actors/testkit. Listening on the port before them keeps
 * other tests away.
 */
export async function claimPorts(): Promise<number> {
  for (let port = 14000; port < 21680; port += 32) {
    const claimed = await new Promise((resolve) => {
      const server = createServer().unref();
      server.once("error", () => resolve(false)).listen(port, "127.0.0.1", () => resolve(true));
    });
    if (claimed) return port + 1;
  }
  throw new Error("no free ports from 14000 to 21680");
}

export const running = new Set<Troupe>();
process.prependListener("exit", () => {
  for (const troupe of running) troupe.child.kill("SIGKILL");
});

/** A process of the binary under test. It is killed when the test ends, unless it is shared. */
export class Troupe {
  readonly child: ChildProcess;
  /** Resolves to the exit code. */
  readonly exited: Promise<number | null>;
  stdout = "";
  stderr = "";
  shared = false;

  constructor(args: string[], env: Record<string, string> = {}) {
    const binary = String(process.env.TEST_BINARY);
    const options = { cwd: tmpdir(), env: { ...process.env, ...env } };
    // With setpriv the child ends even if this process is killed.
    this.child =
      process.platform === "linux"
        ? spawn("setpriv", ["--pdeathsig", "KILL", binary, ...args], options)
        : spawn(binary, args, options);
    for (const stream of ["stdout", "stderr"] as const) {
      this.child[stream]?.setEncoding("utf8").on("data", (text) => {
        this[stream] += text;
      });
    }
    this.child.stdin?.on("error", () => {}); // A command need not read its input.
    running.add(this);
    this.exited = new Promise((resolve) => this.child.once("close", resolve));
    void this.exited.then(() => running.delete(this));
  }

  /** Waits until ready succeeds, and fails with the log if the process exits first. */
  async until(ready: () => unknown): Promise<void> {
    const failure = await eventually(() => !running.has(this) || ready(), startTimeout).then(
      () => (running.has(this) ? "" : "exited"),
      String,
    );
    if (failure) throw new Error(`${this.child.spawnargs.join(" ")}: ${failure}\n${this.stderr.slice(-3000)}`);
  }

  kill(signal: NodeJS.Signals = "SIGKILL"): Promise<number | null> {
    this.child.kill(signal);
    return this.exited;
  }
}
