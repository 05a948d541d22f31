// vacation.js: the vacation reply. The form has days in the browser's time zone, and the
// server stores the first moment of the period and the first moment after it.
import { cannotSend, get, isCustomer, put } from './api.js';
import { helpDesk } from './brand.js';
import { h } from './dom.js';
import { field, form } from './forms.js';
import { changed } from './router.js';
import { isPaused, isVacationLocked, vacationOffButton } from './security.js';
import { badge, card, facts, notice } from './widgets.js';

// Returns the local day, as YYYY-MM-DD, of a moment plus some milliseconds.
function dayOf(moment, offset) {
  if (!moment) return '';
  const at = new Date(Date.parse(moment) + offset);
  return new Date(at - at.getTimezoneOffset() * 60000).toISOString().slice(0, 10);
}

// Returns the start of a local day plus some days, as a UTC date of JMAP.
function momentOf(day, days) {
  if (!day) return null;
  const at = new Date(`${day}T00:00`);
  at.setDate(at.getDate() + days);
  return at.toISOString().replace('.000', '');
}

function stateOf(account, { isEnabled, fromDate, toDate }) {
  if (!isEnabled) return badge('Off');
  if (Date.parse(toDate) <= Date.now()) return badge('Ended');
  if (isPaused(account, 'vacation')) return badge('Paused', 'warn');
  return Date.parse(fromDate) > Date.now() ? badge('Scheduled', 'info') : badge('On', 'good');
}

function vacationForm(account, vacation) {
  const shown = {
    fromDate: dayOf(vacation.fromDate, 0),
    toDate: dayOf(vacation.toDate, -1),
    textBody: (vacation.textBody ?? '').replaceAll('\r\n', '\n'),
  };
  const lastDay = (day, { fromDate }) => {
    if (day && day < fromDate) throw new Error('The last day is before the first day.');
    return day;
  };
  const message = (text, { isEnabled }) => {
    if (isEnabled && !text.trim() && !vacation.htmlBody)
      throw new Error('Write the text of the reply.');
    return text;
  };
  const dayField = (name, label, options) =>
    field(name, label, { type: 'date', max: '9998-12-31', value: shown[name], ...options });
  // Values that were not edited are omitted, because a JMAP client may have set more exact ones.
  const submit = ({ isEnabled, subject, fromDate, toDate, textBody }) =>
    changed(
      put(`${account.base}/vacation`, {
        isEnabled,
        subject: subject || null,
        ...(fromDate !== shown.fromDate && { fromDate: momentOf(fromDate, 0) }),
        ...(toDate !== shown.toDate && { toDate: momentOf(toDate, 1) }),
        ...(textBody !== shown.textBody && { textBody: textBody || null, htmlBody: null }),
      }),
      isEnabled ? 'The vacation reply was saved.' : 'Saved. The vacation reply is off.',
    );
  return form({
    content: [
      field('isEnabled', 'Send a vacation reply', { type: 'checkbox', value: vacation.isEnabled }),
      dayField('fromDate', 'First day', { hint: 'Leave it empty to start now.' }),
      dayField('toDate', 'Last day', {
        parse: lastDay,
        hint: 'Leave it empty to reply until you turn it off.',
      }),
      field('subject', 'Subject', {
        value: vacation.subject,
        placeholder: 'Out of office',
        autocapitalize: 'sentences',
      }),
      field('textBody', 'Message', {
        value: shown.textBody,
        rows: 7,
        parse: message,
        hint: vacation.htmlBody && 'Editing this text removes the formatted version of the reply.',
      }),
    ],
    submitLabel: 'Save',
    submit,
  });
}

export async function vacationSection(account) {
  const vacation = await get(`${account.base}/vacation`);
  const isMute = cannotSend(account);
  return [
    isMute && notice('info', '', 'This login may not send mail, so it cannot turn the reply on.'),
    !vacation.available &&
      notice(
        'warn',
        'This server does not send vacation replies',
        h(
          'p',
          isCustomer()
            ? ['Ask ', helpDesk(), ' to enable them.']
            : 'It needs the options sieve.enabled and sending.relay, and the package dovecot-sieve.',
        ),
      ),
    card(
      'Automatic reply',
      {
        about: 'Each sender gets it at most once a week.',
        buttons: [
          stateOf(account, vacation),
          isMute && vacation.isEnabled && vacationOffButton(account),
        ],
      },
      account.mayChange && !isMute && !isVacationLocked(account)
        ? vacationForm(account, vacation)
        : facts([
            ['Subject', vacation.subject],
            ['Message', vacation.textBody],
          ]),
    ),
  ];
}
