// aliases.js: the list of aliases, and the aliases of one account.
import { addressField } from './accounts.js';
import { get, may, path, post, put, query, readableDomain, remove, session } from './api.js';
import { h, joined, sentence } from './dom.js';
import { domainOf, parseList } from './format.js';
import { ask, confirm, field } from './forms.js';
import { changed } from './router.js';
import { pagedList } from './search.js';
import { badge, button, card, deferred, heading, rowButton, table } from './widgets.js';

const ACCOUNT_ALIASES_MAX = 200;

const targetsField = targets =>
  field('targets', 'Deliver to', {
    value: targets.join('\n'),
    rows: 3,
    required: true,
    parse: parseList,
    spellcheck: 'false',
    autocapitalize: 'none',
    hint: 'Accounts, other aliases or outside addresses, one on each line.',
  });

const create = async (domain, targets) =>
  changed(
    ask('New alias', {
      content: [addressField('Alias', await readableDomain(domain)), targetsField(targets)],
      submitLabel: 'Create alias',
      submit: body => post('aliases', body),
    }),
    'The alias was created.',
  );

const edit = alias =>
  changed(
    ask(['Edit ', h('bdi', alias.name)], {
      content: [
        targetsField(alias.targets),
        alias.deleted_targets.length > 0 &&
          field('keepsDeleted', 'Keep the deleted accounts', {
            type: 'checkbox',
            value: true,
            hint: sentence`After a restore, mail is delivered to ${alias.deleted_targets} again.`,
          }),
      ],
      submitLabel: 'Save',
      submit: ({ targets, keepsDeleted }) =>
        put(path`aliases/${alias.name}`, {
          targets,
          ...(keepsDeleted && { deleted_targets: alias.deleted_targets }),
        }),
    }),
    'The alias was saved.',
  );

const deleteAlias = alias =>
  changed(
    confirm(
      'Delete this alias?',
      sentence`Mail for ${alias.name} is no longer delivered to ${alias.targets}.`,
      'Delete alias',
      () => remove(path`aliases/${alias.name}`),
    ),
    'The alias was deleted.',
  );

const buttonsField = () =>
  may('help') && [
    '',
    alias => [
      rowButton('Edit', alias.name, () => edit(alias)),
      rowButton('Delete', alias.name, () => deleteAlias(alias)),
    ],
    'buttons',
  ];

export function accountAliasesCard({ name, suspended }) {
  const buttons =
    may('help') && !suspended && button('New alias', () => create(domainOf(name), [name]));
  return card(
    'Aliases',
    { about: 'Other addresses that deliver to this account.', buttons },
    deferred(async () => {
      const { aliases, next } = await get(
        `aliases${query({ target: name, limit: ACCOUNT_ALIASES_MAX })}`,
      );
      return [
        table(
          [['Alias', alias => alias.name], buttonsField()],
          aliases,
          'No aliases deliver to this account.',
        ),
        next && h('p.pager', h('a', { href: '#/aliases' }, 'Search all aliases')),
      ];
    }),
  );
}

export async function aliasesPage(page) {
  const targets = alias => [
    ...alias.targets.map(name => h('bdi', name)),
    ...alias.deleted_targets.map(name => [h('bdi', name), ' ', badge('Deleted', 'warn')]),
  ];
  return [
    heading('Aliases', {
      buttons:
        may('help') &&
        button('New alias', () => create(session.domain ?? page.parameters.domain, []), 'primary'),
    }),
    pagedList(page, 'aliases', {
      label: 'Search aliases',
      whenEmpty: [
        'There are no aliases yet.',
        'An alias is an address, such as info@example.org, that delivers to other addresses.',
      ],
      fields: [
        ['Alias', alias => h('strong', alias.name)],
        ['Delivers to', alias => joined(targets(alias), ', '), 'wide'],
        buttonsField(),
      ],
    }),
  ];
}
