// app_passwords.js: the application passwords of an account, for its user and for administrators.
import { SCOPES, isSignedInAs, item, may, post, remove, session } from './api.js';
import { sentence } from './dom.js';
import { time } from './format.js';
import { ask, confirm, field, ownPasswordField, reveal } from './forms.js';
import { changed, refresh } from './router.js';
import { button, card, rowButton, table } from './widgets.js';
import { personName } from './wording.js';

async function create({ base, name }) {
  let made;
  await ask('New application password', {
    content: [
      field('name', 'Name', {
        required: true,
        hint: 'The device or application that will use it, such as “phone”.',
      }),
      field('scope', 'Allowed use', {
        value: 'all',
        options: Object.entries(SCOPES),
        parse: scope => (scope === 'all' ? undefined : scope), // Older nodes refuse the key.
        hint: 'A printer only needs to send, and a backup tool does not need to.',
      }),
      isSignedInAs(name) && ownPasswordField(),
    ],
    submitLabel: 'Create',
    submit: async values => {
      made = await post(`${base}/app-passwords`, values);
    },
  });
  if (!made) return;
  await reveal(
    'Application password created',
    'Enter it in the mail client instead of the account’s password. It cannot be shown again.',
    [[made.name, made.password]],
  );
  await refresh();
}

const revoke = (base, name) =>
  changed(
    confirm(
      'Revoke this application password?',
      sentence`Clients that use ${name} can no longer log in. All other mail clients of the account must reconnect.`,
      'Revoke',
      () => remove(`${base}/app-passwords${item(name)}`),
    ),
    'The application password was revoked.',
  );

export function appPasswordsSection(account) {
  const { base, isOwn } = account;
  const mayChange = account.mayChange && !session.app_password;
  const mayCreate = mayChange && (isOwn || may('manage'));
  return card(
    'Application passwords',
    {
      about: 'A separate password for each device, which can be revoked on its own.',
      buttons: mayCreate && button('New application password', () => create(account)),
    },
    table(
      [
        ['Name', each => each.name],
        ['Allowed use', each => SCOPES[each.scope ?? 'all']],
        ['Created', each => time(each.created)],
        ['Created by', each => personName(each.created_by)],
        ['Last used', each => time(each.last_used)],
        mayChange && [
          '',
          each => rowButton('Revoke', each.name, () => revoke(base, each.name)),
          'buttons',
        ],
      ],
      account.app_passwords,
      'There are no application passwords.',
    ),
  );
}
