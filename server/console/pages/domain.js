// domain.js: one domain: its usage, limits, suspension, DNS records and tokens.
import { createAccount } from './accounts.js';
import { get, may, path, post, put, query, remove, session } from './api.js';
import { fill, h, sentence } from './dom.js';
import { keyCards } from './domain_keys.js';
import { domainBadge } from './domains.js';
import { counted, number, parseList, size } from './format.js';
import { ask, confirm, countField, field, sizeField } from './forms.js';
import { changed, refresh, show } from './router.js';
import { domainSendingCard } from './sending.js';
import { domainTokensCard } from './tokens.js';
import {
  button,
  card,
  copyButton,
  deferred,
  facts,
  heading,
  notice,
  rowButton,
  table,
  tiles,
  toast,
  usage,
} from './widgets.js';

const DELETION_POLL_MILLISECONDS = 2000;
const SUSPENDED_MAIL = {
  accept: 'Incoming mail is still delivered',
  defer: 'Incoming mail is deferred, and senders retry',
  reject: 'Incoming mail is rejected permanently',
};

const baseOf = domain => path`domains/${domain.name}`;
const usageOf = async ({ name }) =>
  (await get(`usage/domains${query({ domain: name })}`)).domains[0];
const limitText = (limit, format) => (limit == null ? 'No limit' : format(limit));

const setLimits = domain =>
  changed(
    ask('Change limits', {
      content: [
        countField('max_accounts', 'Maximum number of accounts', domain.max_accounts),
        countField('max_aliases', 'Maximum number of aliases', domain.max_aliases),
        sizeField(
          'max_storage',
          'Maximum sum of quotas',
          domain.max_storage,
          'For example 50 GB. Every account then needs a quota.',
        ),
        sizeField(
          'default_quota',
          'Default quota',
          domain.default_quota,
          'For accounts that are created without a quota.',
        ),
      ],
      submitLabel: 'Save',
      submit: body => put(baseOf(domain), body),
    }),
    'The limits were saved.',
  );

const setCatchAll = domain =>
  changed(
    ask('Change catch-all', {
      content: [
        field('catch_all', 'Deliver mail for unknown addresses to', {
          value: domain.catch_all.join(', '),
          parse: parseList,
          hint: 'Separate addresses with commas. Leave it empty to reject such mail.',
        }),
      ],
      submitLabel: 'Save',
      submit: body => put(baseOf(domain), body),
    }),
    'The catch-all was saved.',
  );

const suspend = domain =>
  changed(
    ask('Suspend this domain?', {
      content: [
        h(
          'p',
          sentence`${counted(domain.accounts, 'account')} of ${domain.unicode_name} can no longer log in, send or forward mail. All sessions end. No mail is deleted.`,
        ),
        field('mail', 'While it is suspended', {
          value: 'accept',
          options: Object.entries(SUSPENDED_MAIL),
        }),
      ],
      submitLabel: 'Suspend',
      isDangerous: true,
      submit: body => post(`${baseOf(domain)}/suspend`, body),
    }),
    'The domain is suspended.',
  );

const resume = domain => changed(post(`${baseOf(domain)}/resume`), 'The domain is active again.');

async function leave() {
  toast('The domain was deleted.');
  history.replaceState(null, '', '#/domains');
  await show();
}

async function deleteDomain(domain) {
  const members = `${counted(domain.accounts, 'account')} and ${counted(domain.aliases, 'alias', 'aliases')}`;
  const mail = await usageOf(domain).then(
    ({ messages, storage }) => `${counted(messages, 'message')} (${size(storage)})`,
    () => 'all of its mail',
  );
  let result;
  await confirm(
    'Delete this domain?',
    sentence`${domain.unicode_name} is deleted with ${members}, ${mail} and its tokens. This cannot be undone.`,
    'Delete domain',
    async () => {
      result = await remove(baseOf(domain));
    },
    domain.unicode_name,
  );
  if (result) await (result.state === 'deleting' ? refresh() : leave());
}

function deletionNotice(domain, signal) {
  setTimeout(async () => {
    const isGone = await get(baseOf(domain)).then(
      () => false,
      error => error.status === 404,
    );
    if (!signal.aborted) await (isGone ? leave() : refresh());
  }, DELETION_POLL_MILLISECONDS);
  return notice(
    'warn',
    'This domain is being deleted',
    h('p', `Accounts and aliases that remain: ${number(domain.deletion?.remaining ?? 0)}`),
  );
}

function usageTiles(domain) {
  const link = (list, content) =>
    h(
      'a',
      { href: `#/${list}${query({ domain: !session.domain && domain.unicode_name })}` },
      content,
    );
  const [storage, messages] = [h('span', '…'), h('span', '…')];
  usageOf(domain)
    .then(row => {
      fill(storage, size(row.storage));
      fill(messages, number(row.messages));
    })
    .catch(() => [storage, messages].forEach(each => fill(each, 'Unavailable')));
  return tiles([
    [link('accounts', 'Accounts ›'), usage(domain.accounts, domain.max_accounts)],
    [link('aliases', 'Aliases ›'), usage(domain.aliases, domain.max_aliases)],
    ['Messages', messages],
    ['Stored mail', storage],
    ['Sum of quotas', usage(domain.allocated, domain.max_storage, size)],
  ]);
}

function recordsTable(records) {
  const zone = records
    .map(({ name, type, value }) => `${name.replace(/\.?$/, '.')} IN ${type} ${value}\n`)
    .join('');
  return [
    table(
      [
        ['Name', record => h('code', record.name)],
        ['Type', record => record.type, 'short'],
        ['Value', record => h('code.record', record.value)],
        ['', record => copyButton(record.value, 'Copy value'), 'buttons'],
      ],
      records,
      'There are no records.',
    ),
    h('div.pager', copyButton(zone, 'Copy all as a zone file')),
  ];
}

function dnsCard(domain) {
  return card(
    'DNS records',
    { about: 'Publish these records, so that mail arrives and clients find this server.' },
    deferred(async () => {
      const { records, operator_records: shared, warning } = await get(`${baseOf(domain)}/dns`);
      return [
        warning &&
          h('div.inset', notice('warn', 'These records need attention', h('p', warning))),
        recordsTable(records),
        may('operate') &&
          shared?.length > 0 && [
            h('div.inset', h('p', 'The operator publishes these records once for all domains.')),
            recordsTable(shared),
          ],
      ];
    }),
  );
}

function settingsCard(domain) {
  return card(
    'Limits and settings',
    { buttons: may('operate') && button('Change limits', () => setLimits(domain)) },
    facts([
      ['Accounts', limitText(domain.max_accounts, number)],
      ['Aliases', limitText(domain.max_aliases, number)],
      ['Sum of quotas', limitText(domain.max_storage, size)],
      ['Default quota', limitText(domain.default_quota, size)],
      [
        'Catch-all',
        domain.catch_all.join(', ') || 'None',
        may('manage') && rowButton('Change', 'catch-all', () => setCatchAll(domain)),
      ],
      domain.alias_of && ['Alias of', domain.alias_of],
    ]),
  );
}

// Accounts link to their domain, which may be only in the server's configuration.
const notAddedPage = name => [
  heading(name, { back: !session.domain && ['Domains', '#/domains'] }),
  card('This domain has not been added', {
    about: 'It has no limits, DKIM keys or certificates until the operator adds it.',
    buttons:
      may('operate') &&
      button('Add domain', () => changed(post('domains', { name }), 'The domain was added.')),
  }),
];

export async function domainPage({ name, signal }) {
  const domain = await get(path`domains/${name}`).catch(error => {
    if (error.status !== 404) throw error;
  });
  if (!domain) return notAddedPage(name);
  const title = buttons =>
    heading(domain.unicode_name, {
      back: !session.domain && ['Domains', '#/domains'],
      about: domain.name !== domain.unicode_name && domain.name,
      badges: domainBadge(domain),
      buttons,
    });
  if (domain.state === 'deleting') return [title(), deletionNotice(domain, signal)];
  const isSuspended = domain.state === 'suspended';
  return [
    title([
      may('operate') &&
        (isSuspended
          ? button('Resume', () => resume(domain))
          : button('Suspend', () => suspend(domain))),
      may('help') &&
        !isSuspended &&
        button('New account', () => createAccount(domain.name), 'primary'),
    ]),
    isSuspended &&
      notice(
        'bad',
        'This domain is suspended',
        h('p', `Its users cannot log in or send mail. ${SUSPENDED_MAIL[domain.mail]}.`),
      ),
    usageTiles(domain),
    dnsCard(domain),
    keyCards(baseOf(domain)),
    settingsCard(domain),
    domainSendingCard(baseOf(domain)),
    may('operate') && [
      domainTokensCard(domain.name),
      card('Delete this domain', {
        about: 'Removes the domain with all of its accounts and their mail.',
        buttons: button('Delete domain', () => deleteDomain(domain), 'destructive'),
      }),
    ],
  ];
}
