// audit.js: the audit log of an account, of a domain, or of the whole server.
import { get, may, query, session } from './api.js';
import { helpDesk } from './brand.js';
import { fill, h, keepAddresses } from './dom.js';
import { now, time } from './format.js';
import { button, card, deferred, heading, notice, table } from './widgets.js';
import { entryText } from './wording.js';

const RECENT_SECONDS = 30 * 86400;

const sentenceOf = entry => keepAddresses(entryText(entry));

// Returns the newest entries, with a button that adds older ones.
const entryList = (url, parameters, whenEmpty) =>
  deferred(async () => {
    const element = h('div');
    const entries = [];
    const load = async after => {
      const page = await get(url + query({ ...parameters, after }));
      entries.push(...page.entries);
      const fields = [
        ['When', entry => time(entry.time), 'short'],
        ['What happened', sentenceOf, 'wide'],
        entries.some(entry => entry.address) && ['From', entry => entry.address, 'short'],
      ];
      const older = button('Show older entries', () => load(page.next));
      return fill(
        element,
        table(fields, entries, whenEmpty, Infinity),
        page.next && h('div.pager', older),
      );
    };
    return load().catch(error => {
      if (error.status !== 409) throw error;
      return table([], [], 'Recording begins when the upgrade of this server is complete.');
    });
  });

const logCard = (url, about) =>
  card('Changes and access', { about }, entryList(url, {}, 'Nothing has been recorded yet.'));

export const auditPage = () => [
  heading('Audit log'),
  logCard(
    'audit',
    `Who changed ${session.domain ? 'the domain' : 'a domain'}, an account or an alias, and who viewed the subjects of messages.`,
  ),
];

export const auditSection = account =>
  logCard(
    `${account.base}/audit`,
    'Who changed this account, viewed the subjects of its messages, or logged in to it as an administrator. Changes made in a mail client are not listed.',
  );

export const resetsSection = account =>
  (account.isOwn || may('help')) &&
  card(
    'Password resets by staff',
    { about: 'Each time that staff set a password for this account, or gained other access to it.' },
    entryList(`${account.base}/audit`, { resets: true }, 'None has been recorded.'),
  );

// Notifies the owner of a recent reset. The Passwords page reports a failure to load them.
export async function recentResetSection(account) {
  const page = await get(`${account.base}/audit?resets=true&limit=1`).catch(() => null);
  const entry = page?.entries[0];
  return (
    entry?.time > now() - RECENT_SECONDS &&
    notice(
      'info',
      time(entry.time),
      h('p', sentenceOf(entry), ' If you did not expect this, contact ', helpDesk(), '.'),
    )
  );
}
