// trace.js: "Where is my mail?": the timeline of each message of an account, and how to restore it.
import { keepDeletedButton } from './account.js';
import { deliveriesCard } from './account_tables.js';
import { get, isCustomer, post, query } from './api.js';
import { helpDesk } from './brand.js';
import { h, joined, keepAddresses, sentence } from './dom.js';
import { capitalized, counted, now, number, size, time } from './format.js';
import { ask } from './forms.js';
import { changed, refresh } from './router.js';
import { liveSearch } from './search.js';
import { badge, button, card, copyable, empty, notice, toast } from './widgets.js';
import { reportText } from './wording.js';

const PAGE_MESSAGES = 25;
const MESSAGES_MAX = 200;
const PERIODS = [
  ['', 'Any time'],
  ['1', 'Last 24 hours'],
  ['7', 'Last 7 days'],
  ['30', 'Last 30 days'],
];
const STEP_TONES = {
  came: 'good',
  moved: 'info',
  deleted: 'bad',
  removed: 'bad',
  'folder-deleted': 'bad',
  'not-kept': 'bad',
  deferred: 'warn',
};
// Failed deliveries that the history cannot have, because they reached no account.
const UNRECORDED = ['recipient-unknown', 'recipient-deferred', 'deferred'];

const wasSent = step => step.what === 'submitted' || step.text.startsWith('forwarded to');

const timeline = steps =>
  h(
    'ol.timeline',
    steps.map(step =>
      h(
        `li.${wasSent(step) ? 'info' : (STEP_TONES[step.what] ?? '')}`,
        h('time', time(step.when)),
        h(
          'div',
          h('p', keepAddresses(capitalized(reportText(step.text)))),
          step.by && h('p.muted', keepAddresses(`by ${reportText(step.by)}`)),
        ),
      ),
    ),
  );

function titleOf(message) {
  if (message.count > 1) return `${number(message.count)} messages without a recorded subject`;
  return message.subject ? h('bdi', message.subject) : 'A message without a recorded subject';
}

function detailsOf(account, message) {
  const { from, sender, recipient, size: bytes, message_id: id, queue_id: queueId } = message;
  const labeled = (label, value) => value && h('span.detail', label, h('bdi', value));
  return joined(
    [
      labeled('From ', message.from_name || from),
      message.from_name && labeled('', from),
      sender !== from && labeled(isCustomer() ? 'return address ' : 'envelope sender ', sender),
      labeled('to ', recipient),
      bytes && h('span.detail', size(bytes)),
      !account.isOwn && labeled('Message-ID ', id),
      !isCustomer() && labeled('queue ID ', queueId),
    ],
    ' · ',
  );
}

// The server restores to INBOX if the message's former folder no longer exists.
const targetOf = (account, { restore: { folder: name } }) =>
  account.folders.some(folder => folder.name === name) ? name : 'INBOX';

const requestRestore = (account, message) => post(`${account.base}/restore`, message.restore);

async function restore(account, message) {
  const { folder } = await requestRestore(account, message);
  toast(sentence`Restored to ${folder}.`);
  await refresh();
}

// Restores several messages. After a failure, the dialog continues with the remaining ones.
function restoreAll(account, messages) {
  const remaining = [...messages];
  const total = counted(
    messages.reduce((sum, message) => sum + (message.count ?? 1), 0),
    'message',
  );
  return changed(
    ask(`Restore ${total}?`, {
      content: [
        h(
          'p',
          'Each message that is listed with a Restore button returns to the folder that its button names.',
        ),
        messages.some(message => message.restore.from) &&
          notice('warn', '', 'This includes messages that are in Trash or Junk.'),
      ],
      submitLabel: 'Restore all',
      submit: async () => {
        for (; remaining.length > 0; remaining.shift()) await requestRestore(account, remaining[0]);
      },
    }),
    `${total} were restored.`,
  );
}

const backupAdvice = command =>
  isCustomer()
    ? notice('info', '', h('p', 'Ask ', helpDesk(), ' whether a backup has this message.'))
    : h(
        'div.field',
        h(
          'p',
          'No copy is in the Deleted mail folder. An operator can recover it from the backups with this command:',
        ),
        copyable(command),
      );

function messageCard(account, message) {
  const { folders, steps, notes, undelete } = message;
  const place =
    folders.length > 0
      ? badge(
          [
            'Now in ',
            joined(
              folders.map(name => h('bdi', name)),
              ', ',
            ),
          ],
          message.restore ? 'warn' : 'good',
        )
      : badge('Not in any folder', wasSent(steps.at(-1)) ? '' : 'bad');
  const action =
    message.restore &&
    account.mayChange &&
    button(
      h('span', 'Restore to ', h('bdi', targetOf(account, message))),
      () => restore(account, message),
      'primary',
    );
  const element = card(
    titleOf(message),
    { about: detailsOf(account, message), buttons: [place, action] },
    h(
      'div.stack',
      timeline(steps),
      notes.map(note => notice('info', '', keepAddresses(capitalized(reportText(note))))),
      !message.restore && undelete && backupAdvice(undelete),
    ),
  );
  element.classList.add('message');
  return element;
}

function nothingFound({ search, days }, { since }) {
  if (!since)
    return empty(
      'This account has no history yet.',
      'No message has arrived, or the account history is turned off.',
    );
  return empty(
    'No message matches.',
    `The history of this account begins: ${time(since)}.`,
    days
      ? 'Try a longer period.'
      : search && [
          'Try fewer words or the sender’s address. If the message is still not found, ',
          isCustomer()
            ? ['ask the sender whether it came back, or ask ', helpDesk(), '.']
            : 'check in the mail server’s log whether it was delivered to this account.',
        ],
  );
}

async function results(account, state, showMore) {
  const limit = Math.min(Number(state.limit) || PAGE_MESSAGES, MESSAGES_MAX);
  const since = state.days > 0 ? Math.floor(now() - state.days * 86400) : 0;
  const trace = await get(
    `${account.base}/trace${query({ search: state.search, since, limit })}`,
  );
  const { mails: messages, total, folder_steps: folderSteps } = trace;
  const restorable = account.mayChange ? messages.filter(message => message.restore) : [];
  const isPartial = total > messages.length;
  return h(
    'div.stack',
    messages.length === 0
      ? h('section.card', nothingFound(state, trace))
      : h(
          'div.summary',
          h(
            'p.muted',
            { role: 'status' },
            isPartial
              ? `The newest ${number(messages.length)} of ${number(total)} results`
              : counted(total, 'result'),
          ),
          restorable.length > 1 &&
            button('Restore all listed', () => restoreAll(account, restorable), 'small'),
        ),
    messages.map(message => messageCard(account, message)),
    isPartial &&
      h(
        'div.pager',
        limit < MESSAGES_MAX
          ? button('Show more', () => showMore(limit * 2))
          : h('p.muted', 'Narrow the search to see older messages.'),
      ),
    folderSteps.length > 0 &&
      card('Deleted and renamed folders', {}, h('div.stack', timeline(folderSteps))),
    deliveriesCard(
      'Failed deliveries',
      account.filters?.filter(each => UNRECORDED.includes(each.what) && each.last >= since) ?? [],
      'A missing message may be one of these.',
    ),
  );
}

export function traceSection(account, page) {
  const prompt = `Subject, sender${account.isOwn ? '' : ', Message-ID'} or folder`;
  const search = liveSearch(page, prompt, state =>
    results(account, state, limit => search.update({ limit })),
  );
  const period = h(
    'select',
    { 'aria-label': 'Period', onchange: () => search.update({ days: period.value }) },
    PERIODS.map(([value, label]) =>
      h('option', { value, selected: value === page.parameters.days }, label),
    ),
  );
  return [
    account.keepDays === 0 &&
      notice(
        'info',
        '',
        h(
          'div.summary',
          h(
            'p',
            'This account does not keep deleted messages, so only a backup can bring them back.',
          ),
          keepDeletedButton(account, 'Start keeping them'),
        ),
      ),
    h('div.toolbar', search.input, period),
    search.results,
  ];
}
