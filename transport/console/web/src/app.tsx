import "uplot/dist/uPlot.min.css";
import "./style.css";
import { render } from "preact";
import { useEffect } from "preact/hooks";
import { followLink, Loaded, type Session, SessionContext, useApi, useLocation } from "./kit";
import { Shell } from "./shell";
import { FinishSignIn, SignIn } from "./sign_in";

function App() {
  const session = useApi<Session>("/session", 30_000);
  const { data, reload } = session;
  useEffect(() => addEventListener("unauthenticated", reload), []);
  if (useLocation().pathname === "/sign-in") return <FinishSignIn />;
  if (data?.sign_in_required) return <SignIn provider={!!data.oidc} onDone={reload} />;
  if (!data)
    return (
      <main class="gate">
        <Loaded of={session}>{() => null}</Loaded>
      </main>
    );
  return (
    <SessionContext.Provider value={data}>
      <Shell key={data.user} />
    </SessionContext.Provider>
  );
}

addEventListener("click", followLink);
render(<App />, document.body);
