// capacity.js: the card on the cluster page that shows how much more mail fits.
import { size } from './format.js';
import { badge, card, table } from './widgets.js';

const amountOf = ({ bytes }) =>
  bytes >= 0 ? `About ${size(bytes, 1000)}` : badge(`${size(-bytes, 1000)} too little`, 'warn');

export const capacityCard = ({ placement }) =>
  placement?.capacity &&
  card(
    'Space for more mail',
    {},
    table(
      [
        ['Case', ({ lost }) => (lost ? `If node ${lost} is lost` : 'With all nodes')],
        ['Space', amountOf],
        ['Copies', ({ copies }) => String(copies)],
        ['Limited by', ({ node }) => `The disk of node ${node}`],
      ],
      [placement.capacity, placement.after_loss].filter(Boolean),
    ),
  );
