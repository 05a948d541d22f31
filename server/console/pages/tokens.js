// tokens.js: the API tokens that are stored in the cluster.
import { get, may, path, post, query, remove } from './api.js';
import { h, sentence } from './dom.js';
import { time } from './format.js';
import { ask, confirm, field, reveal } from './forms.js';
import { changed, refresh } from './router.js';
import { pagedList } from './search.js';
import { button, card, deferred, heading, rowButton, table } from './widgets.js';

const RIGHTS = { read: 'Read-only access', all: 'Full access' };

async function create(domain) {
  let made;
  await ask('New API token', {
    content: [
      field('name', 'Name', {
        required: true,
        hint: 'The audit log records this name with each change.',
      }),
      domain
        ? h('p', sentence`The token can manage the accounts and aliases of ${domain}.`)
        : field('rights', 'Rights', {
            value: 'read',
            options: Object.entries(RIGHTS),
            hint: 'A token for one domain is created on the page of that domain.',
          }),
    ],
    submitLabel: 'Create token',
    submit: async values => {
      made = await post('tokens', { rights: `domain:${domain}`, ...values });
    },
  });
  if (!made) return;
  await reveal(
    'Token created',
    'The token works for the admin API and for this console. It cannot be shown again.',
    [[made.name, made.token]],
  );
  await refresh();
}

const revoke = ({ name }) =>
  changed(
    confirm(
      'Revoke this token?',
      sentence`Programs and console sessions that use ${name} lose their access immediately.`,
      'Revoke',
      () => remove(path`tokens/${name}`),
    ),
    'The token was revoked.',
  );

// Runs `action`, which returns whether it has secured, blocked or deleted the account, and then offers
// to revoke each token that the account has created. A control panel may depend on one.
export async function offeringTokens(account, action) {
  const none = { tokens: [] };
  const listed = may('operate') ? get(path`accounts/${account.name}/tokens`).catch(() => none) : none;
  if (!(await action())) return false;
  for (const token of (await listed).tokens)
    await confirm(
      'Revoke this token too?',
      sentence`The token ${token.name} was created by ${token.created_by}, and stays valid unless you revoke it. Programs that use it then lose their access.`,
      'Revoke',
      () => remove(path`tokens/${token.name}`),
    );
  return true;
}

const FIELDS = [
  ['Name', token => h('strong', token.name)],
  ['Rights', token => RIGHTS[token.rights] ?? token.rights.replace('domain:', 'Manages ')],
  ['Created', token => time(token.created)],
  ['Created by', token => token.created_by ?? 'Not recorded'],
  ['Last used', token => (token.last_used ? time(token.last_used) : 'Not recorded')],
  ['', token => rowButton('Revoke', token.name, () => revoke(token)), 'buttons'],
];

export function domainTokensCard(domain) {
  return card(
    'API tokens',
    {
      about: 'For the customer’s control panel, or to sign in as the administrator of this domain.',
      buttons: button('New token', () => create(domain)),
    },
    deferred(async () =>
      table(FIELDS, (await get(`tokens${query({ domain })}`)).tokens, 'This domain has no tokens.'),
    ),
  );
}

export async function tokensPage(page) {
  return [
    heading('API tokens', {
      about:
        'Tokens give programs access to the admin API. Tokens in the token file of a single node are not listed.',
      buttons: button('New token', () => create(), 'primary'),
    }),
    pagedList(page, 'tokens', {
      label: 'Search tokens',
      fields: FIELDS,
      whenEmpty: ['There are no tokens yet.'],
    }),
  ];
}
