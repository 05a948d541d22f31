// standby.js: the standby site's card on the cluster page.
import { capitalized, counted, number } from './format.js';
import { badge, card, table } from './widgets.js';

const lagOf = ({ synced_ms: synced, lag_ms: lag }) =>
  synced ? `${number(Math.round(lag / 100) / 10)} s` : 'The copy is incomplete';

export const standbyCard = ({ standby }) =>
  standby &&
  card(
    'Standby',
    {},
    table(
      [
        [
          'State',
          ({ state }) => badge(capitalized(state), state === 'following' ? 'good' : 'warn'),
          'short',
        ],
        ['Lag', lagOf],
        standby.copying > 0 && ['Left to copy', ({ copying }) => counted(copying, 'partition')],
      ],
      [standby],
    ),
  );
