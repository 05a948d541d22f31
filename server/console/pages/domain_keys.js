// domain_keys.js: a domain's DKIM keys and TLS certificates.
import { get, may, path, post, remove } from './api.js';
import { h, sentence } from './dom.js';
import { date, now } from './format.js';
import { ask, confirm, field } from './forms.js';
import { changed } from './router.js';
import { badge, button, card, deferred, rowButton, table, toast } from './widgets.js';

const EXPIRY_WARNING_SECONDS = 14 * 86400;
const KEY_STATES = {
  active: ['Signs mail', 'good'],
  next: ['Waiting for activation', 'warn'],
  retired: ['Retired', ''],
};

const activate = (base, key) =>
  changed(
    ask('Sign with the new key?', {
      content: [
        h(
          'p',
          sentence`Continue only if the DNS record ${key.record.name} is published. Keep the old key's record for another week.`,
        ),
      ],
      submitLabel: 'Activate key',
      submit: () => post(`${base}/activate`),
    }),
    'The new key is now the active one.',
  );

const importKey = base =>
  changed(
    ask('Import a DKIM key', {
      content: [
        h(
          'p',
          'The key signs immediately, so its DNS record must be published already. The private key that signs now is deleted permanently.',
        ),
        field('selector', 'Selector', {
          required: true,
          hint: 'The part of the record\'s name before "._domainkey".',
        }),
        pemField('key', 'Private key', "OpenDKIM's SELECTOR.private"),
      ],
      submitLabel: 'Import',
      isDangerous: true,
      submit: body => post(`${base}/import`, body),
    }),
    'The imported key is now the active one.',
  );

function dkimCard(base) {
  const rotate = () => changed(post(`${base}/rotate`), 'Now publish the DNS record of the new key.');
  return card(
    'DKIM keys',
    {
      about: 'To replace the key, create a new one, publish its DNS record, and then activate it.',
      buttons: may('manage') && [
        button('New key', rotate),
        button('Import key', () => importKey(base)),
      ],
    },
    deferred(async () =>
      table(
        [
          ['Selector', key => h('code', key.selector)],
          ['State', key => badge(...KEY_STATES[key.state])],
          ['Created', key => date(key.created)],
          [
            '',
            key =>
              may('manage') &&
              key.state === 'next' &&
              rowButton('Activate', key.selector, () => activate(base, key)),
            'buttons',
          ],
        ],
        (await get(base)).keys,
        'Mail from this domain is not signed.',
      ),
    ),
  );
}

const pemField = (name, label, file) =>
  field(name, label, {
    rows: 5,
    required: true,
    spellcheck: 'false',
    hint: `Paste the text in PEM format, such as ${file}.`,
  });

async function upload(base) {
  let warnings;
  await changed(
    ask('Upload a certificate', {
      content: [
        pemField('certificate', 'Certificate and chain', "certbot's fullchain.pem"),
        pemField('key', 'Private key', "certbot's privkey.pem"),
      ],
      submitLabel: 'Upload',
      submit: async body => ({ warnings } = await post(base, body)),
    }),
    'The certificate was uploaded.',
  );
  if (warnings) toast(`The certificate was uploaded, but ${warnings.join(', and ')}.`, 'bad');
}

const deleteCertificate = (base, { name }) =>
  changed(
    confirm(
      'Delete this certificate?',
      sentence`Mail clients that connect to ${name} may then show a security warning.`,
      'Delete certificate',
      () => remove(base + path`/${name}`),
    ),
    'The certificate was deleted.',
  );

function expiry({ expires }) {
  if (expires < now()) return badge(`Expired ${date(expires)}`, 'bad');
  return expires < now() + EXPIRY_WARNING_SECONDS ? badge(date(expires), 'warn') : date(expires);
}

function certificatesCard(base) {
  return card(
    'Certificates',
    {
      about: 'With a certificate, mail clients can connect to a host name in this domain.',
      buttons: may('manage') && button('Upload certificate', () => upload(base)),
    },
    deferred(async () =>
      table(
        [
          ['Host names', each => each.names.join(', ')],
          ['Expires', expiry],
          [
            '',
            each =>
              may('manage') && rowButton('Delete', each.name, () => deleteCertificate(base, each)),
            'buttons',
          ],
        ],
        (await get(base)).certificates,
        'There are no certificates.',
      ),
    ),
  );
}

export const keyCards = base => [dkimCard(`${base}/dkim`), certificatesCard(`${base}/certificates`)];
