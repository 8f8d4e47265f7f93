import {badge, card, count, duration, h, heading, link, listing, listQuery, live, muted, notice, pager, plural, rate,
  searchBox, table, tiles, timeColumn, topicLink} from './ui.js';

const tones = {active: 'ok', paused: 'warning', failing: 'critical', deleted: 'warning', promoted: 'ok',
  draining: 'warning', promoting: 'warning', fenced: 'warning'};
const state = x => badge(x.state, tones[x.state]);
const millis = ms => duration(ms / 1000);
const source = l => l.servers.length > 0 && `${l.chronik ? 'Chronik' : 'Kafka'} at ${l.servers.join(', ')}`;
const copies = t => !['promoted', 'fenced', 'orphaned'].includes(t.state);

export function linksPage(view) {
  return [heading('Cluster links'), listing(view, '/links', [
    ['Name', l => link('/link', {name: l.name}, l.name), '', 'name'],
    ['State', l => [state(l), l.problem_count > 0 && badge(plural(l.problem_count, 'problem'), 'warning')], 'wrap', 'state'],
    ['Source', source, 'wrap.optional'],
    ['Promoted', l => `${count(l.promoted_count)} of ${count(l.topic_count)}`, 'number.optional'],
    ['Lag', l => count(l.lag), 'number', 'lag'],
    ['Lag time', l => millis(l.lag_ms), 'number.optional', 'lag_ms'],
  ], () => ['No links. To mirror the topics of Apache Kafka or another Chronik cluster, run ',
    h('code', 'chronik-server link create'), '.'])];
}

const topicColumns = [
  ['Topic', t => [topicLink(t.name), t.omitted_configs && h('div.muted', `Not copied: ${t.omitted_configs.join(', ')}`)],
    'wrap', 'name'],
  ['State', t => [state(t), t.stopped > 0 && badge(`${count(t.stopped)} stopped`, 'critical'),
    t.waiting !== '' && h('div.muted', t.waiting)], 'wrap', 'state'],
  ['Partitions', t => count(t.partition_count), 'number.optional', 'partition_count'],
  ['Lag', t => copies(t) && count(t.lag), 'number', 'lag'],
  ['Lag time', t => copies(t) && millis(t.lag_ms), 'number.optional', 'lag_ms'],
];

const syncColumns = [
  ['Kind', s => [s.kind, ' ', s.problem && badge('incomplete', 'warning')], 'wrap'],
  rows => {
    const [title, cell] = timeColumn('Last copied', s => s.last_ms > 0 ? s.last_ms : -1)(rows);
    return [title, s => s.last_ms > 0 ? cell(s) : muted('not yet')];
  },
  ['Count', s => count(s.count), 'number'],
];

const needs = {fix: ['a fix', 'critical'], name: ['--accept', 'warning'], confirmation: ['confirmation']};
const checklistColumns = [
  ['Item', i => h('code', i.name), 'wrap'],
  ['Needs', i => badge(...needs[i.needs] ?? [i.needs])],
  ['Problem', i => [i.problem, i.advice !== '' && h('div.muted', i.advice)], 'wrap'],
];

export function linkPage(view) {
  const {name = ''} = view.query;
  return [heading(`Link ${name}`, searchBox(view, 'Search topics')),
    live(view, '/link', () => ({name, q: view.query.q, ...listQuery(view)}), l => [
      h('div', state(l), ' ', source(l), l.source_id !== '' && muted(` · cluster ${l.source_id}`),
        l.pattern !== '' && muted(` · topics ${l.pattern}`)),
      l.problem_count > 0 && notice('warning', l.problems.map(text => h('div', text)),
        l.problem_count > l.problems.length && `and ${plural(l.problem_count - l.problems.length, 'more problem')}`),
      tiles({'Lag in records': count(l.lag), 'Lag time': millis(l.lag_ms), 'Time left': millis(l.remaining_ms),
        Copying: rate(l.bytes_per_second), Promoted: `${count(l.promoted_count)} of ${count(l.topic_count)}`}),
      l.checklist && card('Before a promotion', table(checklistColumns, l.checklist)),
      card('Topics', table(topicColumns, l.topics.items, view.query.q ? 'No topic matches the search.' : 'No mirrors yet.', view),
        pager(view, l.topics)),
      l.syncs && card('Also copied', table(syncColumns, l.syncs)),
    ])];
}
