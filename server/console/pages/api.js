// api.js: requests to the admin API, and the session of the user who is signed in.
import { capitalized } from './format.js';

const TIMEOUT_MILLISECONDS = 60000;
// The roles that have each permission. The server enforces them; the pages only omit controls.
const PERMISSIONS = {
  accounts: ['operator', 'support', 'domain-admin', 'read-only'],
  cluster: ['operator', 'read-only'],
  help: ['operator', 'support', 'domain-admin'], // change accounts and aliases, trace and restore
  manage: ['operator', 'domain-admin'], // delete accounts; set roles, catch-alls and app passwords
  host: ['operator', 'support'], // clear the recipient counts of a domain; remove a second factor
  operate: ['operator'],
};
export const SCOPES = {
  all: 'Everything',
  'send-only': 'Only sending (SMTP)',
  'no-send': 'Everything except sending',
};
export const ROLES = {
  user: 'User',
  'domain-admin': 'Domain administrator',
  support: 'Support',
  operator: 'Operator',
  'read-only': 'Read-only access',
};

// The result of GET /session, or null.
export let session = null;
// Dispatches "session" when it begins or ends, and "reachable" after each request.
export const events = new EventTarget();

export const may = permission => PERMISSIONS[permission].includes(session?.role);
export const isSignedInAs = name => session.account && session.name === name;
// The scope of the account or of the application password binds the owner, but not staff.
export const cannotSend = account => account.isOwn && session.cannot_send;
export const isCustomer = () => ['user', 'domain-admin'].includes(session?.role);

// `notice` explains on the sign-in page why the session has ended.
export function setSession(value, notice = '') {
  session = value;
  events.dispatchEvent(new CustomEvent('session', { detail: notice }));
}

// Browsers resolve the segments "." and ".." even if they are encoded, and nginx does so
// within a name that has slashes. That would send the request to another resource.
const fitsInPath = name => !/(^|\/)\.{0,2}(\/|$)/.test(name);

// A template tag for paths with names in them.
export function path(parts, ...names) {
  if (!names.every(fitsInPath)) {
    throw new Error('A browser cannot address this name. Use the command-line tool.');
  }
  return String.raw(parts, ...names.map(encodeURIComponent));
}

// Returns the end of the path for an item that can have any name, such as a filter or a folder.
export const item = name => (fitsInPath(name) ? path`/${name}` : `/${query({ item: name })}`);

// Returns "?key=value" for the parameters that are not empty. Spaces are not written as "+".
export function query(parameters) {
  const pairs = Object.entries(parameters)
    .filter(([, value]) => value)
    .map(([key, value]) => `${key}=${encodeURIComponent(value)}`);
  return pairs.length > 0 ? `?${pairs.join('&')}` : '';
}

export const accountLink = (name, tab = '') => `#/accounts/${encodeURIComponent(name)}${tab}`;
export const domainLink = name => `#/domains/${encodeURIComponent(name)}`;

const asSentence = text => capitalized(text) + (/[.?!]$/.test(text) ? '' : '.');

// An account with a role gets the refusals of a token with the same rights.
function reworded(reason) {
  const text = session?.account ? reason.replace(/^this token /, 'your role ') : reason;
  if (!isCustomer()) return text;
  return text
    .replace(/^not available until all nodes .*/, 'not available during a server upgrade')
    .replace(/^the disk is full/, 'the server cannot save changes at the moment');
}

// Resolves to the JSON of the response. A rejection has a `message` for users, that JSON as
// `result`, and the HTTP `status`, which is 0 if the server did not respond.
export async function request(method, url, body, timeout = TIMEOUT_MILLISECONDS) {
  const sentIn = session;
  let response;
  let text;
  try {
    response = await fetch(`api/${url}`, {
      method,
      body: body && JSON.stringify(body),
      cache: 'no-store',
      signal: AbortSignal.timeout(timeout),
      headers: { 'X-Tidemark-Console': '1', ...(body && { 'Content-Type': 'application/json' }) },
    });
    text = await response.text();
  } catch {
    response = null;
  }
  const isJson = response?.headers.get('Content-Type')?.startsWith('application/json');
  // A reverse proxy answers with 502 or above if the node is down.
  const isReachable = response && (isJson || response.status < 502);
  events.dispatchEvent(new CustomEvent('reachable', { detail: Boolean(isReachable) }));
  if (!isReachable) {
    const doubt =
      method === 'GET' || url === 'session' ? '' : ' The change may or may not have been made.';
    throw Object.assign(new Error(`The server did not respond.${doubt}`), { status: 0 });
  }
  const result = isJson && text ? JSON.parse(text) : null;
  if (response.ok) return result;
  if (response.status === 401 && session && session === sentIn)
    setSession(null, 'Your session has ended. Sign in again.');
  if (result?.must_enroll && session && !session.must_enroll)
    setSession({ ...session, must_enroll: true });
  const reason = result?.error ?? `the request failed with status ${response.status}`;
  throw Object.assign(new Error(asSentence(reworded(reason))), { status: response.status, result });
}

export const get = (url, timeout) => request('GET', url, undefined, timeout);
export const post = (url, body) => request('POST', url, body);
export const put = (url, body) => request('PUT', url, body);
export const remove = url => request('DELETE', url);

// Resolves to the spelling of a domain that users read: bücher.example for xn--bcher-kva.example.
// Browsers cannot decode it, so a domain that has not been added stays as it is.
export async function readableDomain(name) {
  if (!name?.includes('xn--')) return name;
  const domain = await get(path`domains/${name}`).catch(() => null);
  return domain?.unicode_name ?? name;
}
