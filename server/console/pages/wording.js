// wording.js: the API's terms in the words of the reader. The operator's staff sees tokens and
// protocols by name. Customers, who are users and domain administrators, get plain words.
import { isCustomer, session } from './api.js';
import { brand } from './brand.js';
import { capitalized, size } from './format.js';

// [for staff, for customers]
const SERVICES = {
  console: ['Console', 'This website'],
  imap: ['IMAP', 'Mail client (IMAP)'],
  pop3: ['POP3', 'Mail client (POP3)'],
  smtp: ['SMTP', 'Mail client (sending)'],
  jmap: ['JMAP', 'Webmail or mail client'],
  sieve: ['ManageSieve', 'Filter editor'],
  managesieve: ['ManageSieve', 'Filter editor'],
  lmtp: ['LMTP', 'Incoming mail'],
};
// How the API names those who have acted without an account.
const NO_ACCOUNT = /^the (token .|server's operator$)/;
// [pattern, replacement] for an entry of the audit log, after its subject.
const PLAIN_ENTRIES = [
  [/^ \((operator|master user)\)/, ' (administrator)'],
  [/^( \(administrator\) logged in to \S+) by \w+/, '$1'],
  [
    /( changed the quota of \S+ \(.*?storage: )(\d+)/,
    (_, start, bytes) => start + size(Number(bytes)),
  ],
  [/ the role domain-admin\./, ' the role of domain administrator.'],
];
// [pattern, replacement] for the warnings and traces of an account, in this order. The patterns
// are whole phrases, because the texts also contain names that users have chosen.
const PLAIN_REPORTS = [
  [/ \(tidemark account review\)/, ' on the page “Security”'],
  [/ \((tidemark [a-z ]+|limits\.[a-z-]+|sharing\.with|remove it from auth\.mechanisms)\)/, ''],
  [/; see push\.resume-restored$/, ''],
  [/(, which exceeds|; the command rate exceeded) limits\.\w+$/, ''],
  [/\w+ clients were throttled on node \d+/, 'mail clients were slowed down'],
  [/^Node \d+ is unreachable/, 'A server is unreachable'],
  [/ got a new UIDVALIDITY at /, ' changed on the server at '],
  [/ \(\\[\w \\]+\) is not subscribed/, ' is not subscribed'],
  [/^A Sieve filter/, 'A filter'],
  [/^A JMAP client/, 'Webmail or a mail client'],
  [/ \((JMAP|SIEVE|MANAGESIEVE)\)(?=,| logged in|$)/, ''],
  [/^tidemark console/, 'an administrator'],
  [
    /the client chose SCRAM, which cannot verify an (application|imported hash or an external) password/,
    'the mail client must use the login method “Normal password”',
  ],
  [/the token is not valid$/, 'single sign-on failed'],
  [/the client did not use TLS$/, 'the client did not use encryption'],
  [/cannot open the console$/, 'cannot open this website'],
  [/^The MTA retries deferred messages.*/, 'Delivery is retried automatically.'],
  [/the MTA retries them/, 'delivery is retried automatically'],
  [
    /the account's partition is unavailable(, or the memory limit is reached)?|the server cannot run Sieve scripts|the account needs Sieve, but a node lacks sieve\.enabled|the MTA has not expanded an alias with outside targets/,
    'a temporary problem on the server',
  ],
  [/the relay(?= refused| is unavailable| did not confirm|$)/, 'the outgoing mail server'],
];

const replaced = (text, table) =>
  table.reduce((result, [pattern, plain]) => result.replace(pattern, plain), text);

// Returns a sentence of `tidemark account show` or `tidemark trace`.
export const reportText = text => (isCustomer() ? replaced(text, PLAIN_REPORTS) : text);

export const serviceName = service =>
  SERVICES[service]?.[Number(isCustomer())] ?? service.toUpperCase();

// The API reports the login of a master user in place of a client's name.
export const programName = program =>
  isCustomer() ? program.replace(/^master user /, 'administrator ') : program;

// Returns who has set a password, for a `by` of the API.
export function personName(by) {
  if (by == null) return 'Not recorded';
  return isCustomer() && NO_ACCOUNT.test(by) ? 'An administrator' : by;
}

// A domain's administrators know the names of its tokens.
function subjectOf({ by, role }) {
  if (!NO_ACCOUNT.test(by)) return by;
  if (role !== 'domain-admin')
    return brand.name ? `An administrator of ${brand.name}` : 'An administrator';
  return session.role === role ? capitalized(by) : 'An administrator of your domain';
}

// Returns the sentence of an entry of the audit log, which begins with its `by`.
export function entryText(entry) {
  if (!isCustomer()) return entry.text;
  const rest = entry.text.slice(entry.by?.length ?? 0);
  return (entry.by ? subjectOf(entry) : '') + replaced(rest, PLAIN_ENTRIES);
}
