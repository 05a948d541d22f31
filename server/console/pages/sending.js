// sending.js: the recipient counters and sending limits of an account or a domain.
import { get, may, put, remove } from './api.js';
import { h } from './dom.js';
import { parseCount, time } from './format.js';
import { ask, confirm, field } from './forms.js';
import { changed } from './router.js';
import { badge, button, card, deferred, notice, table, usage } from './widgets.js';

const COUNTERS = {
  account: 'Sent mail',
  forwards: 'Forwards and automatic replies',
  domain: 'Whole domain',
  aliases: 'Forwards by aliases',
};

function parseLimit(text) {
  if (text.toLowerCase() === 'none') return null;
  const count = parseCount(text);
  if (count === 0) throw new Error('Enter a number above 0, or "none" for no limit.');
  return count ?? 'default';
}

const limitField = (period, { own, limit }) =>
  field(period, `Recipients per ${period}`, {
    value: own ? (limit ?? 'none') : '',
    parse: parseLimit,
    placeholder: 'Server default',
    hint: 'A number, or "none" for no limit.',
  });

async function setLimits(url, scope) {
  const { hour, day } = (await get(url))[scope];
  await changed(
    ask('Set sending limits', {
      content: [limitField('hour', hour), limitField('day', day)],
      submitLabel: 'Save',
      submit: body => put(url, body),
    }),
    'The sending limits were saved.',
  );
}

const clearCounts = (url, scope) =>
  changed(
    confirm(
      'Clear the counts?',
      `The ${scope} can then send up to its limits again. If a password was stolen, secure its account first.`,
      'Clear counts',
      () => remove(url),
    ),
    'The counts were cleared.',
  );

const stateOf = counter => [
  counter.reached ? badge('Limit reached', 'bad') : badge('Within limits', 'good'),
  counter.last_refused && h('div.muted', 'Last held back: ', time(counter.last_refused)),
];

async function counters(url) {
  const report = await get(url);
  const period = name => key => usage(report[key][name].used, report[key][name].limit);
  return [
    !report.smtp &&
      may('accounts') &&
      h('div.inset', notice('info', '', 'Mail sent by SMTP is neither counted nor limited.')),
    table(
      [
        ['Recipients of', key => COUNTERS[key]],
        ['Last hour', period('hour')],
        ['Last 24 hours', period('day')],
        ['State', key => stateOf(report[key])],
      ],
      Object.keys(COUNTERS).filter(key => report[key]),
    ),
  ];
}

const sendingCard = (url, scope, mayClear) =>
  card(
    'Sending limits',
    {
      about: 'Beyond a limit, mail cannot be sent until the count has fallen.',
      buttons: mayClear && [
        button('Clear counts', () => clearCounts(url, scope)),
        may('operate') && button('Set sending limits', () => setLimits(url, scope)),
      ],
    },
    deferred(() => counters(url)),
  );

export const sendingSection = account =>
  sendingCard(`${account.base}/sending`, 'account', !account.isOwn && account.mayChange);

export const domainSendingCard = base => sendingCard(`${base}/sending`, 'domain', may('host'));
