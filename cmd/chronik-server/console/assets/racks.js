// Traffic between racks, as a matrix for clients and one for replication.

import {bytes, card, empty, h, live, muted, rate, rateOf, sum, table} from './ui.js';

const unknownRack = 'unknown';
const placeOf = (from, to) => from === unknownRack || to === unknownRack ? 'unplaced' : from === to ? 'within' : 'across';

/** The sum of some routes. complete says that every node has answered, so that a missing route has had no traffic. */
function total(routes, complete) {
  const known = routes.every(r => r.bytes >= 0) && (complete || routes.length > 0);
  const measured = known && routes.every(r => r.rate !== null);
  return {bytes: known ? sum(routes, r => r.bytes) : -1, rate: measured ? sum(routes, r => r.rate) : -1};
}

function matrix(title, routes, complete) {
  const racks = side => [...new Set(routes.map(r => r[side]))].sort((a, b) => (a === unknownRack) - (b === unknownRack) || a.localeCompare(b));
  const cell = (from, to) => {
    const t = total(routes.filter(r => r.from === from && r.to === to), complete);
    return h(`div.flow.${t.bytes > 0 ? placeOf(from, to) : ''}`, h('div', rate(t.rate)), muted(bytes(t.bytes)));
  };
  return h('div', h('h3', title), table([['From ↓ to →', from => from], ...racks('to').map(to => [to, from => cell(from, to), 'number'])],
    racks('from'), complete ? 'No traffic yet.' : 'None on the nodes that answered.'));
}

export function rackTraffic(view) {
  const keyOf = r => JSON.stringify([r.kind, r.from, r.to]);
  let previous = new Map();
  return live(view, '/racks', () => ({}), data => {
    const routes = data.routes.map(r => ({...r, rate: rateOf(r.counters, previous.get(keyOf(r)))}));
    previous = new Map(routes.map(r => [keyOf(r), r.counters]));
    const complete = data.missing.length === 0, all = sum(routes, r => r.bytes);
    if (routes.length === 0) return card('Traffic between racks', empty(complete ? 'No traffic yet.' : 'Unknown.'));
    const figure = (label, place) => {
      const t = complete ? total(routes.filter(r => placeOf(r.from, r.to) === place), true) : {};
      return h(`div.flow.${place}`, h('div', label), h('b', rate(t.rate)),
        muted(complete ? `${bytes(t.bytes)} · ${Math.round(100 * t.bytes / (all || 1))}\u00a0%` : 'unknown'));
    };
    return card('Traffic between racks',
      h('div.flows', figure('Across racks', 'across'), figure('Within a rack', 'within'), figure('Rack unknown', 'unplaced')),
      h('div.matrices', [['Clients', 'client'], ['Replication', 'replication']].map(([title, kind]) =>
        matrix(title, routes.filter(r => r.kind === kind), complete))),
      h('div.pager', muted('Rates are current. Totals count from the start of each node.')));
  });
}
