import {Failure, api, session, topicPath} from './api.js';
import {chart} from './chart.js';
import {configList} from './configs.js';
import {retriesTab, stuckNotices} from './retries.js';
import {may} from './rights.js';
import {action, ask, badge, card, count, duration, empty, exactTime, field, fill, go, h, heading, input, link, listing, listQuery,
  live, muted, notice, pager, planTable, plural, positionFields, positionOf, report, searchBox, sentence, table, tabs,
  tiles, time, toast, topicLink, visibleOnly} from './ui.js';

const state = g => badge(g.state, {Stable: 'ok', Empty: '', Dead: ''}[g.state] ?? 'warning');

export const groupColumns = [
  ['Name', g => link('/group', {id: g.name}, g.name || '(empty id)'), 'wrap', 'name'],
  ['State', state, '', 'state'],
  ['Type', g => g.type, 'optional', 'type'],
];

/** A group's lag, with the unread records that it omits. */
export const backlog = g => [count(g.lag),
  g.uncommitted > 0 && h('div', badge(`${count(g.uncommitted)} without an offset`, 'warning')),
  g.expired > 0 && h('div', badge(`up to ${count(g.expired)} expired`, 'warning')),
  g.discarded > 0 && h('div', badge(`up to ${count(g.discarded)} discarded`, 'warning')),
  g.beyond_end > 0 && h('div', badge('offset beyond the end', 'warning'))];

export function consumersTab(view, topic) {
  return listing(view, `${topicPath(topic)}/consumers`, [
    ...groupColumns,
    ['Members reading', g => count(g.member_count), 'number.optional', 'member_count'],
    ['Lag in this topic', backlog, 'number', 'lag'],
  ], () => 'No group that you may see reads this topic. Consumers without a group are not listed.');
}

export function groupsPage(view) {
  return [heading('Groups', searchBox(view, 'Search groups')), listing(view, '/groups', [
    ...groupColumns,
    ['Coordinator', g => `node ${g.coordinator}`, 'optional', 'coordinator'],
    ['Lag', backlog, 'number', 'lag'],
  ], () => 'No groups yet. One appears when a consumer joins it or commits an offset.'), visibleOnly()];
}

function resetOffsets(view, id, only = {}) {
  const send = body => api('POST', '/group/reset', {query: {id}, body});
  ask('Reset offsets', 'Show plan', [
    positionFields('Move to', [['start', 'The start'], ['end', 'The end'], ['offset', 'An offset'], ['time', 'A time']]),
    h('div.pair', field('Topic', input('topic', {placeholder: 'All topics of the group', value: only.topic})),
      field('Partition', input('partition', {type: 'number', min: 0, placeholder: 'All', value: only.partition}))),
  ], async ({topic, partition, ...values}) => {
    const plan = await send({topic, partition: partition ? Number(partition) : undefined, to: positionOf(values)});
    return () => confirmOffsets(view, plan, 'Offsets reset', () => send({changes: plan.changes, apply: true}));
  });
}

function confirmOffsets(view, plan, outcome, apply) {
  ask('Apply this plan?', 'Apply', [
    plan.members > 0 && notice('warning', `The group has ${plural(plan.members, 'member')}. Stop them first.`),
    plan.notes?.map(note => h('p', sentence(note))),
    plan.skipped && notice('warning', plan.skipped.map(p => h('div', `Skipping partition ${p.partition} of ${p.topic}: ${p.reason}.`))),
    planTable([
      ['Topic', c => c.topic], ['Partition', c => c.partition, 'number'],
      ['Current', c => count(c.current), 'number'], ['New', c => h('b', c.new < 0 ? 'none' : count(c.new)), 'number'],
    ], plan.changes),
  ], async () => {
    const result = await apply();
    toast(outcome);
    view.update({});
    if (result.no_undo) report(outcome, notice('warning', sentence(`this cannot be undone: ${result.no_undo}`)));
  }, 'danger');
}

function undoReset(view, id) {
  const send = body => api('POST', '/group/reset/undo', {query: {id}, body});
  ask('Undo the last reset', 'Show plan', h('p', 'This returns to the offsets before the last reset by the console or chronik-server.'),
    async () => {
      const plan = await send({});
      return () => confirmOffsets(view, plan, 'Reset undone', () => send({changes: plan.changes}));
    });
}

function deleteGroup(id) {
  ask(`Delete ${id}`, 'Delete', h('p', 'This deletes the group and its offsets. It cannot be undone.'), async () => {
    await api('DELETE', '/group', {query: {id}});
    toast('Group deleted');
    return () => go('/groups');
  }, 'danger');
}

function assignment(member) {
  const topics = [...Map.groupBy(member.assignment, p => p.topic)];
  if (topics.length === 0) return muted('none');
  return topics.map(([topic, all]) => h('div', topicLink(topic), ` ${all.map(p => p.partition).join(', ')}`));
}

function timeline(history) {
  if (history.rebalances.length === 0) return empty(`No rebalances since ${time(history.since)}.`);
  const outcome = e => e.took_ms === -1 ? 'in progress' :
    `${e.took_ms < 0 ? 'duration unknown' : `took ${e.took_ms ? duration(e.took_ms / 1000) : 'under 1 ms'}`} · ` +
    `epoch ${e.epoch} · ${plural(e.members, 'member')}`;
  return h('ol.timeline', history.rebalances.toReversed().map(e => h(e.took_ms === -1 ? 'li.warning' : 'li',
    h('div', e.why), (e.also ?? []).map(text => h('div', `and ${text}`)),
    e.left_out > 0 && h('div', `and ${e.left_out} more`), muted(`${exactTime(e.began)} · ${outcome(e)}`))));
}

/** Shows the coordinator's samples, and after them those that the page adds. */
function lagChart(view, id) {
  const element = chart(view, 'Lag in records', {Lag: 'lag'}, n => Number.isInteger(n) ? count(n) : '');
  let earlier = [], own = [];
  const update = () => view.signal.aborted || element.update(
    [...earlier.filter(p => !(p.time_ms >= own[0]?.time_ms)), ...own]
      .filter(p => p.time_ms > Date.now() - 3600e3), 90);
  api('GET', '/group/lag', {query: {id}, signal: view.signal}).then(({points}) => {
    earlier = points;
    update();
  }, error => {
    if (!(error instanceof Failure)) throw error; // the page's own request shows a failure
  });
  return Object.assign(element, {add(lag) {
    own = [...own.slice(-1000), {time_ms: Date.now(), lag}];
    update();
  }});
}

/** On a phone, this card follows the offsets, so that their lag is on the first screen. */
function later(element) {
  element.classList.add('later');
  return element;
}

/** Shows the cause of a group's lag, or a loss. Commands are in backquotes. */
function finding({cause, text, next}) {
  if (['caught_up', 'keeping_up', 'catching_up', 'unknown'].includes(cause)) return h('p', muted(sentence(text)));
  return notice('warning', h('div', h('b', sentence(text))),
    next && h('div', `Next: ${next}.`.split('`').map((part, i) => i % 2 ? h('code', part) : part)));
}

function statusTab(view, id, described) {
  const lag = lagChart(view, id);
  return live(view, '/group', () => ({id, ...listQuery(view)}), g => {
    described(g);
    lag.add(g.lag);
    const delayed = g.waiting > 0 || g.offsets.some(o => o.delay_ms);
    return [
      stuckNotices(g.stuck_letters),
      g.history?.waiting && notice('warning', `The rebalance is waiting for ${g.history.waiting.join('; ')}.`),
      g.why.findings.map(finding),
      tiles({'Lag in records': count(g.lag), 'Lag in time': duration(g.lag_seconds),
        ...g.why.uncommitted > 0 && {'Without an offset': count(g.why.uncommitted)},
        ...g.why.expired > 0 && {'Expired unread': `up to ${count(g.why.expired)}`},
        ...delayed && {'Not due yet': count(g.waiting ?? 0)}, State: g.state, Type: g.type, Members: count(g.member_count)}),
      visibleOnly() && later(visibleOnly()),
      later(lag),
      later(card('Members', table([
        ['Client', m => m.client_id], ['Host', m => m.host.replace(/^\//, ''), 'optional'],
        ['Member', m => m.instance_id || m.id, 'optional'], ['Assignment', assignment, 'wrap'],
      ], g.members, g.member_count ? 'The members are on earlier pages.' : 'No consumer is connected.'))),
      card('Offsets', table([
        ['Topic', o => topicLink(o.topic), 'key', 'topic'],
        ['Partition', o => o.partition, 'number', 'partition'],
        ['Offset', o => o.offset < 0 ? count(o.offset) :
          link('/topic', {name: o.topic, partition: o.partition, from: o.offset}, count(o.offset)), 'number.optional'],
        ['End offset', o => count(o.end_offset), 'number.optional', 'end_offset'],
        ['Lag', o => count(o.lag), 'number', 'lag'],
        ['Lag in time', o => duration(o.lag_seconds), 'number', 'lag_seconds'],
        ...delayed ? [['Not due yet', o => o.delay_ms || o.waiting ? count(o.waiting ?? 0) : '', 'number'],
          ['Delay', o => o.delay_ms ? duration(o.delay_ms / 1000) : '', 'number']] : [],
        ['', o => may('READ', 'group') && action('Reset', () => resetOffsets(view, id, o), 'link'), 'number'],
      ], [...g.offsets, ...g.why.unassigned], session.user ? 'No committed offsets in the topics that you may see.' : 'No committed offsets.', view),
      pager(view, g)),
      g.history && later(card('Rebalances', timeline(g.history))),
    ];
  });
}

const configsTab = (view, id) => configList(view, {group: {label: 'The group', path: '/group/configs'}}, {}, {id});

export function groupPage(view) {
  const {id = '', tab = 'status'} = view.query, views = h('div');
  let shown;
  // Only share groups have retries. A group that does not exist yet may become one.
  const offer = ({type = 'share'}) => {
    const names = ['Status', (type === 'share' || tab === 'retries') && 'Retries', may('DESCRIBE_CONFIGS', 'group') && 'Configs']
      .filter(Boolean);
    if (shown !== names.length) fill(views, tabs('/group', {id}, names, tab));
    shown = names.length;
  };
  const content = new Map([['retries', retriesTab], ['configs', configsTab]]).get(tab) ?? statusTab;
  offer({});
  if (content === configsTab) api('GET', '/group', {query: {id}, signal: view.signal}).then(offer, () => {});
  return [
    heading(id || '(empty id)',
      may('READ', 'group') && [action('Reset offsets', () => resetOffsets(view, id)), action('Undo reset', () => undoReset(view, id))],
      may('DELETE', 'group') && action('Delete group', () => deleteGroup(id), 'danger')),
    views, content(view, id, offer),
  ];
}
