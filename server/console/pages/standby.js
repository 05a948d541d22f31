// standby.js: the standby site's card on the cluster page, and whether it has a change.
import { get, may } from './api.js';
import { capitalized, counted, number } from './format.js';
import { badge, card, table } from './widgets.js';

const CATCH_UP_MILLISECONDS = 5000;
const POLL_MILLISECONDS = 500;

// Waits briefly for the standby to have all changes up to now, by the server's clock.
export async function isStandbyBehind() {
  if (!may('operate')) return false;
  let standby = await get('standby');
  if (['none', 'invited'].includes(standby.state)) return false;
  const now = standby.synced_ms ? standby.synced_ms + standby.lag_ms : Infinity;
  for (const end = Date.now() + CATCH_UP_MILLISECONDS; standby.state === 'following' && Date.now() < end; ) {
    if (standby.synced_ms >= now) return false;
    await new Promise(resolve => setTimeout(resolve, POLL_MILLISECONDS));
    standby = await get('standby');
  }
  return true;
}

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
