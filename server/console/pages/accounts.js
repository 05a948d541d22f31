// accounts.js: the list of accounts, and the creation of an account.
import { ROLES, accountLink, get, may, path, post, put, readableDomain, session } from './api.js';
import { h, sentence } from './dom.js';
import { date, domainOf, number, size } from './format.js';
import { ask, assignedPasswordField, confirm, field, reveal, sizeField } from './forms.js';
import { pagedList } from './search.js';
import { badge, button, heading, muted, toast, usage } from './widgets.js';

export const KEEP_DELETED_DAYS = 14;

export const accountBadges = account => [
  account.blocked != null && badge('Blocked', 'bad'),
  account.departed && badge('Departed', 'bad'),
  account.suspended && badge('Domain suspended', 'bad'),
  account.role && account.role !== 'user' && badge(ROLES[account.role], 'info'),
];

// Asks before an address in an unknown domain is used, which is usually a typing error. If the check
// fails, the request that follows reports why.
async function approveDomain(address) {
  const domain = domainOf(address);
  const state = domain && (await get(path`domains/${domain}/hosted`).catch(() => null));
  if (!state || state.hosted) return true;
  return confirm(
    'This domain does not exist',
    sentence`${domain} is not a domain on this server, so ${address} may not receive mail. Check the spelling, or add the domain.`,
    'Continue anyway',
    () => {},
  );
}

// Returns a field for a new address. With a `domain`, the part before the "@" is enough.
export function addressField(label, domain, options) {
  const parse = text => (domain && !text.includes('@') ? `${text}@${domain}` : text);
  const placeholder = domain ? null : 'name@example.org';
  const made = field('name', label, {
    required: true,
    parse,
    placeholder,
    after: domain && h('span', `@${domain}`),
    ...options,
  });
  return { ...made, approve: approveDomain };
}

export const keepDeletedField = () =>
  field('keep', `Keep deleted messages for ${KEEP_DELETED_DAYS} days`, {
    type: 'checkbox',
    value: true,
    hint: 'They can then be restored without a backup.',
  });

// Shows what the user of a new account needs in order to sign in.
export const revealLogin = (title, about, name, password) =>
  reveal(title, about, [
    ['Account name', name],
    ['Password', password],
    ['Console', location.href.split('#')[0]],
  ]);

export async function createAccount(domain) {
  const password = assignedPasswordField();
  let name;
  let warning;
  const values = await ask('New account', {
    content: [
      addressField('Email address', await readableDomain(domain)),
      password,
      sizeField(
        'storage',
        'Storage quota',
        null,
        'For example 2 GB. Leave it empty for the default quota.',
        'Default',
      ),
      keepDeletedField(),
      may('manage') &&
        field('isAdmin', 'Make this user an administrator of the domain', { type: 'checkbox' }),
    ],
    submitLabel: 'Create account',
    submit: async ({ storage, keep, isAdmin, ...login }) => {
      ({ name } = await post('accounts', {
        ...login,
        ...(storage !== null && { quota: { storage } }),
        ...(keep && { keep_deleted: KEEP_DELETED_DAYS }),
      }));
      if (isAdmin)
        await put(path`accounts/${name}/role`, { role: 'domain-admin' }).catch(error => {
          warning = error.message;
        });
    },
  });
  if (!values) return;
  if (password.isGenerated()) {
    await revealLogin(
      'Account created',
      'Give these details to the user. The password cannot be shown again.',
      name,
      values.password,
    );
  }
  if (warning) toast(`The account was created, but without the role. ${warning}`, 'bad');
  else toast('The account was created.');
  location.hash = accountLink(name);
}

const roleFilter = page => update =>
  h(
    'select',
    {
      'aria-label': 'Filter by role',
      onchange: ({ target }) => update({ with_role: target.value, after: '' }),
    },
    h('option', { value: '' }, 'All accounts'),
    h('option', { value: 'true', selected: page.parameters.with_role === 'true' }, 'With a role'),
  );

function accountList(page, tab, control) {
  return pagedList(page, 'accounts', {
    control,
    label: 'Search by name or address',
    whenEmpty: ['There are no accounts yet.'],
    fields: [
      [
        'Account',
        account => [
          h('a', { href: accountLink(account.name, tab) }, account.name),
          accountBadges(account),
          account.alias && muted(' has the alias ', h('bdi', account.alias)),
        ],
      ],
      ['Storage', account => usage(account.storage, account.quota.storage, size), 'short'],
      ['Messages', account => number(account.messages), 'number'],
      [
        'Last login',
        account => muted(account.last_login ? date(account.last_login) : 'Unknown'),
        'short',
      ],
    ],
  });
}

export async function accountsPage(page) {
  const create = () => createAccount(session.domain ?? page.parameters.domain);
  return [
    heading('Accounts', { buttons: may('help') && button('New account', create, 'primary') }),
    accountList(page, '', roleFilter(page)),
  ];
}

export async function mailSearchPage(page) {
  const about =
    'Choose the account that is missing a message. You will see what happened to it, and can restore it.';
  return [heading('Where is my mail?', { about }), accountList(page, '/mail')];
}
