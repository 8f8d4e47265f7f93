// Requests to the JSON API. The token is not a cookie, so no other site or port can make the browser send it.

// One proxy may serve several clusters under different paths.
const loginKey = `chronik-login ${location.pathname}`;

export const session = {login_required: false, login_methods: [], user: '', read_only: false, cluster_name: ''};

/** A failure that is shown to the user. Any other exception is a bug. */
export class Failure extends Error {
  constructor(message, status = 400) {
    super(message);
    this.status = status;
  }
}

const login = () => JSON.parse(localStorage.getItem(loginKey)) ?? {};

export function setLogin(result) {
  if (result) localStorage.setItem(loginKey, JSON.stringify({...result, renewAt: Date.now() + result.expires_in * 750}));
  else localStorage.removeItem(loginKey);
}

const renewalDue = () => login().renewal && Date.now() > login().renewAt;

async function renew() {
  if (!renewalDue()) return; // another tab has done it
  const old = login();
  const next = await send('POST', '/session/renew', {body: {renewal: old.renewal}})
    .catch(error => error.status === 401 ? {token: old.token} : {...old, expires_in: 20});
  if (login().token === old.token) setLogin(next);
}

let renewing;

/** Sends a request. A provider may take each refresh token only once, so requests and tabs renew in turn. */
export async function api(...request) {
  if (renewalDue()) {
    await (renewing ??= (navigator.locks?.request(loginKey, renew) ?? renew()).finally(() => { renewing = null; }));
  }
  return send(...request);
}

export function withQuery(path, query = {}) {
  const text = String(new URLSearchParams(Object.entries(query).filter(([, v]) => v !== '' && v != null)));
  return text ? `${path}?${text}` : path;
}

async function send(method, path, {query, body, signal, file} = {}) {
  const {token} = login();
  const headers = {...(token && {Authorization: `Bearer ${token}`}), ...(body && {'Content-Type': 'application/json'})};
  let response, text;
  try {
    response = await fetch(withQuery(`api/v1${path}`, query), {method, headers, signal,
      referrerPolicy: 'origin', // behind a proxy, the node has only this to tell its own pages from another site's
      body: typeof body === 'string' ? body : JSON.stringify(body)});
    if (file && response.ok) return await response.blob();
    text = await response.text();
  } catch {
    throw new Failure('This node does not answer. Every node of the cluster has the same console.', 0);
  }
  if (response.ok) return JSON.parse(text);
  if (response.status === 401 && !path.startsWith('/session') && token === login().token) {
    dispatchEvent(new Event('logged-out'));
  }
  const type = response.headers.get('Content-Type') ?? '';
  if (type.startsWith('text/html')) text = `The proxy answered ${response.status} ${response.statusText}`;
  throw new Failure(type === 'application/json' ? JSON.parse(text).error : text, response.status);
}

export const topicPath = name => `/topics/${encodeURIComponent(name)}`;

/** Resolves after a time, and once the tab is visible. It never resolves after signal has been aborted. */
export function pause(ms, signal) {
  return new Promise(resolve => {
    const check = () => {
      if (signal.aborted) return;
      if (document.hidden) document.addEventListener('visibilitychange', check, {once: true});
      else resolve();
    };
    setTimeout(check, ms);
  });
}
