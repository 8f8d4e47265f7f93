// Requests to the JSON API. The token is not a cookie, so no other site or port can make the browser send it.

const tokenKey = 'chronik-token';

export const session = {login_required: false, login_methods: [], user: '', read_only: false};

/** A failure that is shown to the user. Any other exception is a bug. */
export class Failure extends Error {
  constructor(message, status = 400) {
    super(message);
    this.status = status;
  }
}

export function setToken(token) {
  if (token) localStorage.setItem(tokenKey, token);
  else localStorage.removeItem(tokenKey);
}

export function withQuery(path, query = {}) {
  const text = String(new URLSearchParams(Object.entries(query).filter(([, v]) => v !== '' && v != null)));
  return text ? `${path}?${text}` : path;
}

export async function api(method, path, {query, body, signal, file} = {}) {
  const token = localStorage.getItem(tokenKey);
  const headers = {...(token && {Authorization: `Bearer ${token}`}), ...(body && {'Content-Type': 'application/json'})};
  let response, text;
  try {
    response = await fetch(withQuery(`api/v1${path}`, query), {method, headers, signal, body: JSON.stringify(body)});
    if (file && response.ok) return await response.blob();
    text = await response.text();
  } catch {
    throw new Failure('This node does not answer. Every node of the cluster has the same console.', 0);
  }
  if (response.ok) return JSON.parse(text);
  if (response.status === 401 && path !== '/session') dispatchEvent(new Event('logged-out'));
  const isJSON = response.headers.get('Content-Type') === 'application/json';
  throw new Failure(isJSON ? JSON.parse(text).error : text, response.status);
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
