// Login at an identity provider. The tab keeps the state of the attempt while it is away.

import {Failure, api, setLogin} from './api.js';

const attemptKey = `chronik-oidc ${location.pathname}`;

export async function beginOIDC() {
  const {url, state, verifier} = await api('GET', '/session/oidc');
  const home = new URL(new URL(url).searchParams.get('redirect_uri'));
  if (home.href !== location.origin + location.pathname) throw new Failure(`Open the console at ${home} for this login.`);
  sessionStorage.setItem(attemptKey, JSON.stringify({state, verifier, page: location.hash}));
  location.assign(url);
}

/** Completes a login, if the provider has sent the browser here. */
export async function finishOIDC() {
  const {code, state, error, error_description: cause} = Object.fromEntries(new URLSearchParams(location.search));
  if (!code && !error) return;
  const attempt = JSON.parse(sessionStorage.getItem(attemptKey));
  sessionStorage.removeItem(attemptKey);
  history.replaceState(null, '', location.pathname + (attempt?.page ?? ''));
  if (!attempt || attempt.state !== state) throw new Failure('This login was not started in this tab. Log in again.');
  if (error) throw new Failure(`The identity provider refused the login: ${cause ?? error}`);
  setLogin(await api('POST', '/session', {body: {oidc: {code, verifier: attempt.verifier}}}));
}
