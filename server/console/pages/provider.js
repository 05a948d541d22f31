// provider.js: trips to the identity provider. The flow token waits in this tab's storage, so a
// response that another tab or browser has asked for is of no use here.
import { post, put } from './api.js';
import { now } from './format.js';
import { pressAfterLoad } from './router.js';
import { toast } from './widgets.js';

const KEY = 'provider-flow';
const DIALOG_SECONDS = 300; // that a confirmation must have left when a dialog opens

let confirmed = null; // { confirmation, until }

// Leaves the console. `route` begins the flow, and `more` returns with the response.
export async function visitProvider(route, body, more = {}) {
  const { url, flow_token } = await post(route, body);
  sessionStorage.setItem(KEY, JSON.stringify({ route, flow_token, hash: location.hash, ...more }));
  location.assign(url);
}

// Returns null unless the provider has sent the browser here. Otherwise it removes the response
// from the URL, and returns the flow with body(), which throws if the provider sent no code.
// The flow has no `route` if this tab has begun none.
export function takeResponse() {
  const given = Object.fromEntries(new URLSearchParams(location.search));
  if (!given.state && !given.error) return null;
  const flow = JSON.parse(sessionStorage.getItem(KEY)) ?? {};
  sessionStorage.removeItem(KEY);
  history.replaceState(null, '', location.pathname + (flow.hash ?? ''));
  const body = () => {
    if (!given.code) {
      const reason = (given.error ?? 'no code').replace(/[^\w ]/g, '').slice(0, 40);
      throw new Error(`The identity provider did not sign you in (${reason}).`);
    }
    const { state, iss, code } = given;
    return { flow_token: flow.flow_token, state, iss, authorization_code: code };
  };
  return { ...flow, body };
}

// Finishes a flow that a signed-in user has begun.
export async function finishFlow({ route, body, opener }) {
  try {
    const result = await put(route, body());
    if (!result) return toast('Your account is linked.');
    confirmed = { confirmation: result.confirmation, until: now() + result.seconds };
    return pressAfterLoad(opener);
  } catch (error) {
    return toast(error.message, 'bad');
  }
}

// Returns what the server takes in place of the password, or null.
export const confirmation = () =>
  confirmed && confirmed.until - now() > DIALOG_SECONDS ? confirmed.confirmation : null;
