// account.js: the sections of an account's overview (account_pages.js).
import * as action from './account_actions.js';
import { foldersCard, usageTiles } from './account_tables.js';
import { KEEP_DELETED_DAYS } from './accounts.js';
import { accountAliasesCard } from './aliases.js';
import { ROLES, SCOPES, domainLink, may } from './api.js';
import { h, keepAddresses } from './dom.js';
import { counted, date, domainOf, size, time } from './format.js';
import { button, card, columns, facts, notice, rowButton } from './widgets.js';
import { reportText } from './wording.js';

export const keepDeletedButton = (account, label) =>
  !account.isOwn &&
  !account.queue &&
  may('manage') &&
  action.mayChange(account, 'access') &&
  rowButton(label, 'keeping deleted messages', () =>
    action.setKeepDeleted(account, account.keepDays || KEEP_DELETED_DAYS, account.keepDays),
  );

function settingsCard(account) {
  const edit = (label, subject, dialog, part) =>
    action.mayChange(account, part) && rowButton(label, subject, () => dialog(account));
  const domain = domainOf(account.name);
  const { limit } = account.quota.storage;
  return card(
    'Settings',
    {},
    facts([
      ['Name', account.name, edit('Rename', 'account', action.rename, 'name')],
      ...account.former_names.map(name => [
        'Former name',
        name,
        edit('Release', name, () => action.release(name)),
      ]),
      [
        'Password',
        account.password ? 'Stored on this server' : 'No local password',
        edit('Change', 'password', action.setPassword),
      ],
      account.blocked == null
        ? [
            'Login',
            account.departed ? `Refused: the user was ${account.departed.how}` : 'Allowed',
            edit('Block', 'account', action.block),
          ]
        : [
            'Login',
            ['Blocked: ', h('bdi', account.blocked)],
            edit('Unblock', 'account', action.unblock, 'access'),
          ],
      ['Scope', SCOPES[account.scope ?? 'all'], edit('Change', 'scope', action.setScope, 'scope')],
      [
        'Quota',
        limit == null ? 'No storage limit' : size(limit),
        edit('Change', 'quota', action.setQuota),
      ],
      [
        'Deleted messages',
        account.keepDays ? `Kept for ${counted(account.keepDays, 'day')}` : 'Not kept',
        keepDeletedButton(account, 'Change'),
      ],
      [
        'Role',
        ROLES[account.role ?? 'user'],
        may('manage') && edit('Change', 'role', action.setRole),
      ],
      domain && ['Domain', h('a', { href: domainLink(domain) }, domain)],
      account.groups.length > 0 && ['Groups', account.groups.join(', ')],
      account.networks.length > 0 && ['Logins only from', account.networks.join(', ')],
    ]),
  );
}

export function coverage({ history, activity_since: since }) {
  const start = `complete only since a server last started (${time(since)}).`;
  return h(
    'p.hint',
    history
      ? `Logins, and deliveries that failed during an outage, are ${start}`
      : `The account history is turned off or unavailable, so all activity is ${start}`,
  );
}

const isAlmostFull = ({ used, limit }) => limit != null && used >= 0.9 * limit;

export function warningsSection({ isOwn, odd = [], quota }) {
  if (isOwn && [quota.storage, quota.messages].some(isAlmostFull))
    return notice(
      'warn',
      'Your account is almost full',
      h(
        'p',
        'A full account cannot receive mail. Delete large messages in your mail client, and then empty the trash.',
      ),
    );
  const warnings = odd.map(each => h('li', keepAddresses(reportText(each.text))));
  return odd.length > 0 && notice('warn', counted(odd.length, 'warning'), h('ul', warnings));
}

export const usageSection = account =>
  account.isOwn ? usageTiles(account) : usageTiles(account, ['Created', date(account.created)]);

export const settingsSection = account =>
  columns(settingsCard(account), accountAliasesCard(account));

const largestFirst = (a, b) => b.bytes - a.bytes;
const inboxFirst = (a, b) => (b.name === 'INBOX') - (a.name === 'INBOX');

export const foldersSection = ({ isOwn, folders }) =>
  isOwn
    ? foldersCard('Storage by folder', folders.sort(largestFirst))
    : foldersCard('Folders', folders.sort(inboxFirst));

export const deletionCard = account =>
  may('manage') &&
  action.mayChange(account, 'access') &&
  card('Delete this account', {
    about: 'Removes the account and all of its mail.',
    buttons: button('Delete account', () => action.deleteAccount(account), 'destructive'),
  });
