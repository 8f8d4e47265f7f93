import {topicPath} from './api.js';
import {badge, bytes, card, count, duration, empty, field, go, h, heading, input, link, live, muted, pager, plural,
  sum, table, tabs, topicLink} from './ui.js';

const pageSize = 50;

function raftGroup(p) {
  const leader = p.states.find(s => s.leader);
  const rows = p.replicas.map(node => ({node, state: p.states.find(s => s.node === node),
    progress: leader?.progress?.find(x => x.node === node)}));
  const role = ({state, progress}) => {
    if (!state) return badge('no answer', 'critical');
    return state.leader ? badge('leader', 'ok') : badge(progress?.learner ? 'learner' : 'follower');
  };
  return card(null, table([
    ['Node', r => r.node],
    ['Role', r => [role(r), !p.in_sync.includes(r.node) && badge('out of sync', 'warning')]],
    ['Term', r => count(r.state?.term), 'number'],
    ['Commit index', r => count(r.state?.commit_index), 'number'],
    ['Match index', r => count(r.progress?.match_index), 'number'],
    ['High watermark', r => count(r.state?.high_watermark), 'number'],
    ['Log end offset', r => count(r.state?.log_end), 'number'],
    ['Size', r => bytes(r.state?.size_bytes), 'number'],
  ], rows));
}

function raftTab(view) {
  const {topic = ''} = view.query, partition = Number(view.query.partition ?? 0);
  const chooser = h('form.bar.fields', {onsubmit: event => {
    event.preventDefault();
    go('/inside', Object.fromEntries(new FormData(chooser)));
  }}, field('Topic', input('topic', {required: true, value: topic})),
  field('Partition', input('partition', {type: 'number', min: 0, max: 999999, required: true, value: partition})),
  h('button.primary', {type: 'submit'}, 'Inspect'));
  if (/^\.{0,2}$/.test(topic)) return [chooser, card(null, empty('Each partition is a Raft group. Choose one.'))];
  return [chooser, live(view, `${topicPath(topic)}/partitions`, () => ({page: Math.floor(partition / pageSize)}), data => {
    const p = data.items.find(x => x.partition === partition);
    if (!p) return card(null, empty('The topic has no such partition.'));
    return p.states.length > 0 && raftGroup(p);
  }, 2000)];
}

const stages = {
  queue: ['Queue', 'until the replica appends the batch to its Raft log'],
  write: ['Log write', 'on the leader, with the wait for its round'],
  fsync: ['Fsync', 'until the replica knows that the round is durable'],
  quorum: ['Quorum', 'further wait for followers'],
  response: ['Response', 'until the connection has the result'],
};

function latencyTab(view) {
  return live(view, '/latency', () => ({}), ({nodes}) => nodes.map(n => {
    const total = sum(n.stages, s => s.mean) || 1;
    return card(`Node ${n.node} · ${plural(n.samples, 'sample')}`, table([
      ['Stage', s => stages[s.name][0]],
      ['Share of the time', s => [h('progress', {max: total, value: s.mean}),
        ` ${Math.round(100 * s.mean / total)} %`]],
      ['p50', s => duration(s.p50), 'number'],
      ['p99', s => duration(s.p99), 'number'],
      ['Covers', s => muted(stages[s.name][1]), 'optional'],
    ], n.stages, 'Produce requests are sampled while this page is open. None has arrived yet.'));
  }), 2000);
}

function actorsTab(view) {
  const name = a => a.topic ? link('/inside', {topic: a.topic, partition: a.partition ?? 0}, a.name) : a.name;
  return live(view, '/actors', () => ({}), ({actors, kinds}) => [
    card('Busiest actors in the last half second', table([
      ['Actor', name, 'wrap'],
      ['Kind', a => a.kind, 'optional'],
      ['Node', a => a.node, 'number'],
      ['Messages/s', a => count(a.messages_per_second), 'number'],
      ['Waiting', a => count(a.depth), 'number'],
      ['Most waiting', a => count(a.peak), 'number.optional'],
    ], actors, 'No actor has received a message.')),
    card('Messages waiting, by kind of actor', table([
      ['Kind', m => m.kind],
      ['Node', m => m.node, 'number'],
      ['Now', m => count(m.depth), 'number'],
      ['Peak since start', m => count(m.peak), 'number'],
    ], kinds, 'No statistics.')),
  ], 2000);
}

function reassignmentsTab(view) {
  return live(view, '/reassignments', () => ({page: view.query.page}), data => card(null, table([
    ['Topic', r => topicLink(r.topic)],
    ['Partition', r => r.partition, 'number'],
    ['Replicas', r => r.replicas.map(node => {
      if (r.adding.includes(node)) return badge(`${node} · joining`, 'ok');
      return r.removing.includes(node) ? badge(`${node} · leaving`, 'warning') : badge(node);
    }), 'wrap'],
    ['Copied', r => [h('progress', {max: r.size_bytes || 1, value: r.copied_bytes}),
      ` ${bytes(r.copied_bytes)} of ${bytes(r.size_bytes)}`], 'wrap'],
  ], data.items, 'No partition is being moved.'), pager(view, data)));
}

export function insidePage(view) {
  const {tab = 'raft'} = view.query;
  const content = new Map([['latency', latencyTab], ['actors', actorsTab], ['reassignments', reassignmentsTab]])
    .get(tab) ?? raftTab;
  return [heading('Inside'), tabs('/inside', {}, ['Raft', 'Latency', 'Actors', 'Reassignments'], tab), content(view)];
}
