// aliases.js: the list of aliases, and the aliases of one account.
import { addressField } from './accounts.js';
import { get, may, path, post, put, query, remove, session } from './api.js';
import { h, joined, sentence } from './dom.js';
import { domainOf, parseList } from './format.js';
import { ask, confirm, field } from './forms.js';
import { changed } from './router.js';
import { pagedList } from './search.js';
import { badge, button, card, deferred, heading, rowButton, table } from './widgets.js';

const SCAN_PAGES_MAX = 5;

const targetsField = targets => field('targets', 'Deliver to', {
  value: targets.join('\n'), rows: 3, required: true, parse: parseList, spellcheck: 'false', autocapitalize: 'none',
  hint: 'Accounts, other aliases or outside addresses, one on each line.',
});

const create = (domain, targets) => changed(ask('New alias', {
  content: [addressField('Alias', domain), targetsField(targets)],
  submitLabel: 'Create alias',
  submit: body => post('aliases', body),
}), 'The alias was created.');

const edit = alias => changed(ask(['Edit ', h('bdi', alias.name)], {
  content: [targetsField(alias.targets)],
  submitLabel: 'Save',
  submit: body => put(path`aliases/${alias.name}`, body),
}), 'The alias was saved.');

const deleteAlias = alias => changed(confirm('Delete this alias?',
  sentence`Mail for ${alias.name} is no longer delivered to ${alias.targets.join(', ')}.`,
  'Delete alias', () => remove(path`aliases/${alias.name}`)), 'The alias was deleted.');

const buttonsField = () => may('help') && ['', alias => [
  rowButton('Edit', alias.name, () => edit(alias)), rowButton('Delete', alias.name, () => deleteAlias(alias)),
], 'buttons'];

// Resolves to the aliases in the account's domain that deliver to it.
async function aliasesOf({ name, former_names: formerNames }) {
  const found = [];
  let after = '';
  for (let page = 0; page < SCAN_PAGES_MAX && after !== undefined; page++) {
    const { aliases, next } = await get(`aliases${query({ domain: domainOf(name), after, limit: 1000 })}`);
    found.push(...aliases.filter(alias => alias.targets.some(target => [name, ...formerNames].includes(target))));
    after = next ?? undefined;
  }
  return { found, isComplete: after === undefined };
}

export function accountAliasesCard(account) {
  const buttons = may('help') && button('New alias', () => create(domainOf(account.name), [account.name]));
  return card('Aliases', { about: 'Other addresses in this domain that deliver to the account.', buttons }, deferred(async () => {
    const { found, isComplete } = await aliasesOf(account);
    return [table([['Alias', alias => alias.name], buttonsField()], found, 'No aliases were found.'),
      !isComplete && h('p.pager.hint', 'The domain has too many aliases to check them all.')];
  }));
}

export async function aliasesPage(page) {
  const target = (alias, name) => [h('bdi', name), alias.deleted_targets?.includes(name) && badge('Deleted', 'warn')];
  return [
    heading('Aliases', { buttons: may('help') && button('New alias', () => create(session.domain ?? page.parameters.domain, []), 'primary') }),
    pagedList(page, 'aliases', {
      label: 'Search aliases',
      whenEmpty: ['There are no aliases yet.', 'An alias is an address, such as info@example.org, that delivers to other addresses.'],
      fields: [
        ['Alias', alias => h('strong', alias.name)],
        ['Delivers to', alias => joined(alias.targets.map(name => target(alias, name)), ', '), 'wide'],
        buttonsField(),
      ],
    }),
  ];
}
