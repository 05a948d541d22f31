// account.js: one account, with its warnings first.
import * as action from './account_actions.js';
import {
  failuresCard,
  foldersCard,
  loginsCard,
  otherCards,
  sessionsCard,
  usageTiles,
} from './account_tables.js';
import { KEEP_DELETED_DAYS, accountBadges } from './accounts.js';
import { accountAliasesCard } from './aliases.js';
import { ROLES, accountLink, domainLink, get, may, path } from './api.js';
import { appPasswordsCard } from './app_passwords.js';
import { h } from './dom.js';
import { counted, date, domainOf, size, time } from './format.js';
import { button, card, columns, facts, heading, notice, rowButton } from './widgets.js';

// Resolves to the account, with `keepDays`, the retention period of its Deleted mail folder.
export async function loadAccount(name) {
  const [account, keep] = await Promise.all([
    get(path`accounts/${name}`),
    get(path`accounts/${name}/keep-deleted`),
  ]);
  return { ...account, keepDays: keep.days };
}

// Returns the heading and the tabs. `tab` is the end of the current page's path.
export function accountHeading(account, tab) {
  const link = (suffix, label) =>
    h(
      'a',
      { href: accountLink(account.name, suffix), 'aria-current': suffix === tab && 'page' },
      label,
    );
  return [
    heading(account.name, { back: ['Accounts', '#/accounts'], badges: accountBadges(account) }),
    may('help') &&
      h(
        'nav.tabs',
        { 'aria-label': 'Account' },
        link('', 'Overview'),
        link('/mail', 'Where is my mail?'),
      ),
  ];
}

export const keepDeletedButton = (account, label) =>
  may('manage') &&
  action.mayChange(account) &&
  rowButton(label, 'keeping deleted messages', () =>
    action.setKeepDeleted(account, account.keepDays || KEEP_DELETED_DAYS, account.keepDays),
  );

function settingsCard(account) {
  const edit = (label, subject, dialog) =>
    action.mayChange(account) && rowButton(label, subject, () => dialog(account));
  const domain = domainOf(account.name);
  const { limit } = account.quota.storage;
  return card(
    'Settings',
    {},
    facts([
      ['Name', account.name, edit('Rename', 'account', action.rename)],
      ...account.former_names.map(name => [
        'Former name',
        name,
        edit('Release', name, () => action.release(name)),
      ]),
      [
        'Password',
        account.password ? 'Stored in Tidemark' : 'No local password',
        edit('Change', 'password', action.setPassword),
      ],
      account.blocked == null
        ? ['Login', 'Allowed', edit('Block', 'account', action.block)]
        : [
            'Login',
            ['Blocked: ', h('bdi', account.blocked)],
            edit('Unblock', 'account', action.unblock),
          ],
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

function coverage({ history, activity_since: since }) {
  const start = `complete only since a node last started (${time(since)}).`;
  return h(
    'p.hint',
    history
      ? `Logins, and deliveries that failed during an outage, are ${start}`
      : `The account history is turned off or unavailable, so all activity is ${start}`,
  );
}

export async function accountPage({ name }) {
  const account = await loadAccount(name);
  const mayChange = action.mayChange(account);
  const warnings = account.odd.map(each => h('li', each.text));
  return [
    accountHeading(account, ''),
    warnings.length > 0 && notice('warn', counted(warnings.length, 'warning'), h('ul', warnings)),
    usageTiles(account, ['Created', date(account.created)]),
    columns(settingsCard(account), accountAliasesCard(account)),
    foldersCard(
      'Folders',
      account.folders.sort((a, b) => (b.name === 'INBOX') - (a.name === 'INBOX')),
    ),
    sessionsCard(
      account,
      mayChange && button('End all sessions', () => action.disconnect(account)),
    ),
    loginsCard(account),
    failuresCard(account),
    otherCards(account),
    appPasswordsCard(account, action.baseOf(account), mayChange, mayChange && may('manage')),
    may('manage') &&
      mayChange &&
      card('Delete this account', {
        about: 'Removes the account and all of its mail.',
        buttons: button('Delete account', () => action.deleteAccount(account), 'destructive'),
      }),
    coverage(account),
  ];
}
