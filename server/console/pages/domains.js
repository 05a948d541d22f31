// domains.js: the list of domains, and adding a customer: a domain with its first account.
import { KEEP_DELETED_DAYS, keepDeletedField, revealLogin } from './accounts.js';
import { domainLink, may, path, post, put } from './api.js';
import { h } from './dom.js';
import { size } from './format.js';
import { ask, assignedPasswordField, countField, field, sizeField } from './forms.js';
import { refresh } from './router.js';
import { pagedList } from './search.js';
import { badge, button, heading, toast, usage } from './widgets.js';

export const domainBadge = ({ state }) =>
  badge(
    ...({ active: ['Active', 'good'], suspended: ['Suspended', 'bad'] }[state] ?? [
      'Being deleted',
      'warn',
    ]),
  );

function customerFields() {
  const suffix = h('span', '@example.org');
  const domain = field('domain', 'Domain', {
    required: true,
    placeholder: 'example.org',
    inputmode: 'url',
  });
  domain.input.addEventListener('input', () => {
    suffix.textContent = `@${domain.input.value.trim() || 'example.org'}`;
  });
  const address = (text, values) => {
    if (text === '' || !text.includes('@')) return text;
    if (!text.toLowerCase().endsWith(`@${values.domain.toLowerCase()}`))
      throw new Error('The account must be in the new domain.');
    return text.slice(0, text.lastIndexOf('@'));
  };
  const password = (text, values) => {
    if (values.user && !text) throw new Error('Enter or generate a password.');
    return text;
  };
  return [
    domain,
    countField('max_accounts', 'Maximum number of accounts'),
    sizeField('default_quota', 'Storage quota of each account', null, 'For example 2 GB.'),
    h('h3', 'First account'),
    field('user', 'Email address', {
      parse: address,
      after: suffix,
      hint: 'Leave it empty to add only the domain.',
    }),
    assignedPasswordField({ required: false, parse: password }),
    field('isAdmin', 'Make this user an administrator of the domain', {
      type: 'checkbox',
      value: true,
    }),
    keepDeletedField(),
  ];
}

// The three requests are not atomic. If one fails, the dialog stays open and repeats only what is
// still missing.
async function addCustomer() {
  const content = customerFields();
  const lock = (...names) =>
    content
      .filter(each => names.includes(each.name))
      .forEach(each => {
        each.input.disabled = true;
      });
  let domain;
  let account;
  const submit = async ({ domain: name, user, password, isAdmin, keep, ...limits }) => {
    const given = Object.entries(limits).filter(([, limit]) => limit !== null);
    domain ??= await post('domains', { name, ...Object.fromEntries(given) });
    lock('domain', ...Object.keys(limits));
    if (!user) return;
    try {
      account ??= await post('accounts', {
        name: `${user}@${domain.unicode_name}`,
        password,
        ...(keep && { keep_deleted: KEEP_DELETED_DAYS }),
      });
      lock('user', 'password', 'keep');
      if (isAdmin) await put(path`accounts/${account.name}/role`, { role: 'domain-admin' });
    } catch (error) {
      throw new Error(`The domain was added, but its first account is not ready. ${error.message}`);
    }
  };
  const values = await ask('Add a customer domain', { content, submitLabel: 'Add domain', submit });
  if (!values) {
    if (domain) await refresh();
    return;
  }
  if (account) {
    await revealLogin(
      'The customer is set up',
      'Give these details to the customer; the password cannot be shown again. ' +
        'Then publish the DNS records on the next page.',
      account.name,
      values.password,
    );
  }
  toast('The domain was added. Publish its DNS records next.');
  location.hash = domainLink(domain.name);
}

export async function domainsPage(page) {
  return [
    heading('Domains', {
      about: 'Each customer has a domain with its own accounts, limits and administrators.',
      buttons: may('operate') && button('Add customer domain', addCustomer, 'primary'),
    }),
    pagedList(page, 'domains', {
      label: 'Search domains',
      whenEmpty: [
        'There are no domains yet.',
        may('operate') && 'Add a customer domain to receive mail for it.',
      ],
      fields: [
        [
          'Domain',
          domain => [
            h('a', { href: domainLink(domain.name) }, domain.unicode_name),
            domain.alias_of && badge(`Alias of ${domain.alias_of}`),
          ],
        ],
        ['State', domainBadge, 'short'],
        ['Accounts', domain => usage(domain.accounts, domain.max_accounts), 'short'],
        ['Aliases', domain => usage(domain.aliases, domain.max_aliases), 'short'],
        ['Sum of quotas', domain => usage(domain.allocated, domain.max_storage, size), 'wide'],
      ],
    }),
  ];
}
