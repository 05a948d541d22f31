// provider_link.js: the link between an account and a user of the identity provider.
import { isSignedInAs, remove, session, setSession } from './api.js';
import { brand } from './brand.js';
import { h, sentence } from './dom.js';
import { time } from './format.js';
import { ask, confirm, ownPasswordField } from './forms.js';
import { visitProvider } from './provider.js';
import { changed } from './router.js';
import { badge, button, card, facts } from './widgets.js';

const link = () =>
  ask('Link your account', {
    content: [
      h('p', `Next, you sign in with ${brand.provider}. That sign-in then also opens this website.`),
      ownPasswordField(),
    ],
    submitLabel: 'Continue',
    submit: values => visitProvider('me/provider-link', values),
  });

async function unlink({ base, name }) {
  const isSelf = isSignedInAs(name);
  const dialog = confirm(
    'Remove this link?',
    sentence`All sessions of ${name} on this website end. Application passwords stay valid. If the account has no password here and no role, the next sign-in links it again.`,
    'Remove',
    () => remove(`${base}/provider-link`),
  );
  if (!isSelf) await changed(dialog, 'The link was removed.');
  else if (await dialog) setSession(null, 'The link was removed. Sign in with your password.');
}

function buttonFor(account) {
  const isSelf = isSignedInAs(account.name);
  if (session.app_password) return null;
  if (!account.provider_link) return isSelf && button('Link account', link);
  const mayRemove = account.mayChange && (!isSelf || account.password);
  return mayRemove && button('Remove link', () => unlink(account), 'destructive');
}

export function providerLinkSection(account) {
  const linked = account.provider_link;
  return (
    Boolean(linked || brand.provider) &&
    card(
      'Single sign-on',
      {
        about: 'A linked account can open this website through your identity provider.',
        buttons: buttonFor(account),
      },
      facts([
        ['Status', linked ? badge('Linked', 'good') : badge('Not linked')],
        Boolean(linked) && ['Since', time(linked.created)],
        Boolean(linked) && !account.isOwn && ['Issuer', linked.issuer],
        Boolean(linked) && !account.isOwn && ['Subject', linked.sub],
      ]),
    )
  );
}
