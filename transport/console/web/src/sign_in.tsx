import { useEffect, useState } from "preact/hooks";
import { ApiError, api, base, type Children, ErrorState, Field, type Schemas, useAction } from "./kit";

/** Holds the page that the user wanted while the tab is at the identity provider. */
const destination = "sign-in-destination";

const Gate = ({ children, onSubmit }: Children & { onSubmit?: (event: Event) => void }) => (
  <main class="gate">
    <form class="card" onSubmit={onSubmit}>
      <img src="/assets/icon.svg" alt="" />
      <h1>Sign in to troupe</h1>
      {children}
    </form>
  </main>
);

async function goToProvider() {
  const { url } = await api<Schemas["ProviderPage"]>("POST", "/oidc", {
    redirect_url: `${location.origin}${base}/sign-in`,
  });
  sessionStorage.setItem(destination, location.href);
  location.assign(url);
}

export function SignIn({ provider, onDone }: { provider: boolean; onDone: () => void }) {
  const [user, setUser] = useState("");
  const [password, setPassword] = useState("");
  const [token, setToken] = useState<string>();
  const { busy, error, run } = useAction();
  const submit = (event: Event) => {
    event.preventDefault();
    void run(async () => {
      await api("POST", "/session", token ? { token: token.trim() } : { user, password });
      await checkCookie();
      onDone();
    });
  };
  return (
    <Gate onSubmit={submit}>
      <p class="muted">Use your Kafka credentials. Your ACLs decide what you can see and change.</p>
      {provider && (
        <button type="button" class="primary" disabled={busy} onClick={() => run(goToProvider)}>
          Continue with single sign-on
        </button>
      )}
      {token === undefined ? (
        <>
          <Field label="User" autocomplete="username" required value={user} onChange={setUser} />
          <Field
            label="Password"
            type="password"
            autocomplete="current-password"
            required
            value={password}
            onChange={setPassword}
          />
        </>
      ) : (
        <Field label="Access token" type="password" required value={token} onChange={setToken} />
      )}
      <ErrorState error={error} />
      <button type="submit" class={provider ? undefined : "primary"} disabled={busy}>
        Sign in
      </button>
      <button type="button" class="quiet" onClick={() => setToken(token === undefined ? "" : undefined)}>
        {token === undefined ? "Use an OAuth token" : "Use a password"}
      </button>
    </Gate>
  );
}

/** Without this the form would just appear again. */
async function checkCookie() {
  if ((await api<Schemas["Session"]>("GET", "/session")).sign_in_required)
    throw new ApiError(
      0,
      "The credentials are valid, but the next request had no session",
      "",
      "allow cookies; a load balancer must send each user to one node",
    );
}

/** The page to which the identity provider sends the browser back. */
export function FinishSignIn() {
  const { error, run } = useAction();
  const wanted = sessionStorage.getItem(destination) ?? `${location.origin}${base}/`;
  useEffect(() => {
    const response = Object.fromEntries(new URLSearchParams(location.search));
    history.replaceState(null, "", location.pathname);
    void run(async () => {
      const { code = "", state = "", iss, error, error_description } = response;
      if (error) throw new ApiError(0, `The identity provider refused: ${error}`, error_description);
      await api("PUT", "/oidc", { code, state, iss });
      await checkCookie();
      location.replace(wanted);
    });
  }, []);
  return (
    <Gate>
      <ErrorState error={error} />
      {error ? <a href={wanted}>Try again</a> : <p aria-busy="true">Signing in…</p>}
    </Gate>
  );
}
