// apple_profile.js: the configuration profile that sets up Mail on an Apple device.
import { get, post, session } from './api.js';
import { h } from './dom.js';
import { ask, field, ownPasswordField, reveal } from './forms.js';
import { button, card, notice } from './widgets.js';

const ROUTE = 'me/apple-profile';

// The user follows a link, because browsers may block a download that no click has started.
async function offer({ profile }, warning) {
  const href = URL.createObjectURL(
    new Blob([profile], { type: 'application/x-apple-aspen-config' }),
  );
  await reveal('Your profile is ready', 'Use Safari on the device that you want to set up.', [], [
    h(
      'ol.steps',
      h('li', h('a.button.primary', { href, download: 'mail.mobileconfig' }, 'Download profile')),
      h('li', 'Open the downloaded file, unless the device has already done so.'),
      h(
        'li',
        'Open Settings, choose “Profile Downloaded”, and then “Install”. On a Mac, search System Settings for “Profiles”.',
      ),
    ),
    h('p.muted', 'The device notes that the profile is not signed. It only adds this account.'),
    warning && notice('warn', '', warning),
  ]);
  URL.revokeObjectURL(href);
}

async function offerWithPassword() {
  let made;
  await ask('Profile with a password', {
    content: [
      h(
        'p',
        'The profile gets a new application password, never your own password. You can revoke it on the page “Passwords”.',
      ),
      field('name', 'Name of the device', { required: true, hint: 'For example, “iPhone”.' }),
      ownPasswordField(),
    ],
    submitLabel: 'Create',
    submit: async values => {
      made = await post(ROUTE, values);
    },
  });
  if (made)
    await offer(
      made,
      'This file opens your mail, and you can download it only now. Do not share it, and delete it after the installation.',
    );
}

export const appleProfileCard = account =>
  card('iPhone, iPad and Mac', {
    about: [
      'A profile enters all settings for you. If it has no password, the device asks for ',
      account.second_factor || session.by_provider ? 'an application password.' : 'yours.',
    ],
    buttons: [
      !session.app_password && button('Profile with a password', offerWithPassword, 'primary'),
      button('Profile without a password', async () => offer(await get(ROUTE))),
    ],
  });
