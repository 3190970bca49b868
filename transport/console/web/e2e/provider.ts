// An OpenID Connect provider, from the package oidc-provider, that signs everyone in as one user.
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";

export const client = { id: "console", secret: "a secret & more" };
export const resource = "urn:kafka";

/** Its access tokens expire after `seconds`, and each refresh token works once. */
export async function startProvider(port: number, redirect: string, seconds: number) {
  const { default: Provider } = await import("oidc-provider");
  const issuer = `http://localhost:${port}`;
  const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });
  const state = { issuer, user: "sso-reader", refreshes: 0, denies: false, revoked: false };
  const provider = new Provider(issuer, {
    clients: [
      {
        client_id: client.id,
        client_secret: client.secret,
        redirect_uris: [redirect],
        grant_types: ["authorization_code", "refresh_token"],
      },
    ],
    jwks: { keys: [key] },
    cookies: { keys: ["test"] },
    pkce: { required: () => true },
    issueRefreshToken: () => true,
    rotateRefreshToken: true,
    ttl: { AccessToken: seconds, Grant: 600, IdToken: 600, Interaction: 600, RefreshToken: 600, Session: 600 },
    findAccount: (_, accountId) => (state.revoked ? undefined : { accountId, claims: () => ({ sub: accountId }) }),
    features: {
      devInteractions: { enabled: false },
      resourceIndicators: {
        useGrantedResource: () => true,
        getResourceServerInfo: () => ({ scope: "kafka", audience: "kafka", accessTokenFormat: "jwt" }),
      },
    },
  });
  provider.on("grant.success", (context) => {
    if (context.oidc.params?.grant_type === "refresh_token") state.refreshes++;
  });
  const serve = provider.callback();
  const server = createServer(async (request, response) => {
    if (!request.url?.startsWith("/interaction/")) return serve(request, response);
    const grant = new provider.Grant({ accountId: state.user, clientId: client.id });
    grant.addOIDCScope("openid");
    grant.addResourceScope(resource, "kafka");
    const signedIn = { login: { accountId: state.user }, consent: { grantId: await grant.save() } };
    const denied = { error: "access_denied", error_description: "<b>not today</b>" };
    await provider.interactionFinished(request, response, state.denies ? denied : signedIn);
  });
  await once(server.listen(port, "127.0.0.1").unref(), "listening");
  return state;
}
