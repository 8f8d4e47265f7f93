// The bytes between racks, their computed cost, and what each setting would save.

import {card, empty, field, h, heading, input, live, notice, plural, rate, table, topicLink} from './ui.js';

const dollars = n => n.toLocaleString('en-US', {style: 'currency', currency: 'USD'});
const marked = (estimate, text) => estimate ? `~${text}` : text;
// The row of several topics has a name that no topic can have.
const topic = name => name.startsWith('(') ? name : topicLink(name);

const flow = [
  ['Kind', r => r.kind],
  ['Crosses', r => rate(r.crossed_bytes_per_second), 'number'],
  ['A month', r => dollars(r.computed_dollars), 'number'],
  ['Rack unknown', r => rate(r.unknown_bytes_per_second), 'number'],
  ['A month, estimated', r => marked(r.unknown_bytes_per_second > 0, dollars(r.estimated_unknown_dollars)), 'number'],
];

const savings = [
  ['Setting', s => h('code', s.setting)],
  ['Would save', s => marked(s.estimate, rate(s.bytes_per_second)), 'number'],
  ['Requests a month', s => dollars(s.computed_request_dollars), 'number.optional'],
  ['Net a month', s => marked(s.estimate, dollars(s.computed_dollars)), 'number'],
  ['Mostly in', s => s.topics.map((name, i) => [i > 0 && ', ', topic(name)]), 'wrap'],
];

function report(t) {
  if (t.racks.length === 0) {
    return card(null, empty('No node has a rack, so no traffic is counted. Start each node with ', h('code', '--rack ZONE'), '.'));
  }
  return [
    t.uncounted_nodes.map(n => notice('warning', `Partial result, without node ${n.node}: ${n.error}.`)),
    t.warnings.map(text => notice('warning', text)),
    card(`Between racks ${t.racks.join(', ')}`, table(flow, [...t.kinds, t.total])),
    t.store.bytes_per_second > 0 && h('div', `The object store carries another ${rate(t.store.bytes_per_second)}. That saves ` +
      `${dollars(t.store.computed_dollars)} a month, after ${dollars(t.store.computed_request_dollars)} for its requests.`),
    card('Possible savings', table(savings, t.savings)),
    t.notes.map(note => h('div.muted', note)),
    card('Costliest topics', table([['Topic', r => topic(r.topic)], ...flow], t.topics, 'No topic has traffic between racks.')),
    t.omitted_rows > 0 && h('div.muted', `${plural(t.omitted_rows, 'row')} omitted.`),
  ];
}

export function trafficPage(view) {
  const price = input('price', {type: 'number', min: 0, step: 'any', placeholder: '0.02 (AWS list price)', value: view.query.price,
    onchange: event => view.update({price: event.target.value})});
  return [heading('Traffic', field('Dollars per GB', price)), live(view, '/traffic', () => ({price: view.query.price}), report)];
}
