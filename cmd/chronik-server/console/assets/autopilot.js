import {badge, bytes, card, count, h, heading, live, muted, notice, plural, rate, table, tiles, timeColumn} from './ui.js';

const modes = {
  off: 'It only drains nodes that are being removed.',
  advise: 'It shows its plan, but only drains nodes that are being removed.',
  heal: 'It restores redundancy and relieves full disks, but does not balance.',
  balance: 'It restores redundancy and keeps the nodes evenly loaded.',
};
const tones = {up: 'ok', down: 'warning', dead: 'critical', heal: 'critical', relieve: 'warning', racks: 'warning'};
const toned = text => badge(text, tones[text]);
const minutes = ms => ms < 60000 ? `${Math.floor(ms / 1000)} s` : `${count(Math.floor(ms / 60000))} min`;

const nodeColumns = [
  ['Node', n => [n.id, n.rack !== '' && muted(` rack ${n.rack}`)]],
  ['State', n => [toned(n.state), n.controller_only && badge('controller only'), n.voter && badge('voter'),
    ['maintenance', 'removing', 'cordoned'].map(flag => n[flag] && badge(flag, 'warning')),
    n.down_ms > 0 && muted(` down for ${minutes(n.down_ms)}`)], 'wrap'],
  ['Replicas', n => count(n.replicas), 'number'],
  // A node without a disk size has not reported its load.
  ['Data', n => bytes(n.disk_total_bytes > 0 ? n.bytes : undefined), 'number'],
  ['Traffic', n => rate(n.disk_total_bytes > 0 ? n.bytes_per_second : undefined), 'number.optional'],
  ['Disk free', n => n.disk_total_bytes > 0 ? [bytes(n.disk_free_bytes), muted(` of ${bytes(n.disk_total_bytes)}`)] :
    bytes(undefined), 'number.optional'],
];

function movesCard(title, moves, total, whenEmpty) {
  return card(total > moves.length ? `${title}: the first ${moves.length} of ${count(total)}` : title, table([
    ['Partition', m => m.partition, 'wrap'],
    ['Replicas', m => `${m.from.join(', ')} → ${m.to.join(', ')}`],
    ['Reason', m => [toned(m.kind), ' ', m.reason, !!m.waiting && h('div.muted', `Waiting: ${m.waiting}`)], 'wrap'],
    ['Size', m => bytes(m.bytes), 'number.optional'],
  ], moves, whenEmpty));
}

const blockedColumns = [
  ['Task', b => [toned(b.kind), b.node >= 0 && ` node ${b.node}`]],
  ['Why not', b => b.reason, 'wrap'],
  ['Affects', b => b.count > 0 && [plural(b.count, 'partition'),
    h('div.muted', b.partitions.join(', '), b.count > b.partitions.length && ', …')], 'wrap'],
];

const actionColumns = [
  timeColumn('Time', a => a.time, 'optional'),
  ['Action', a => toned(a.kind)],
  ['Subject', a => a.subject, 'wrap'],
  ['Detail', a => a.detail, 'wrap'],
];

export function autopilotPage(view) {
  return [heading('Autopilot'), live(view, '/autopilot', () => ({}), s => [
    s.paused ? notice('warning', h('b', 'Paused: '), s.paused) :
      notice('ok', h('b', `The autopilot runs on node ${s.leader}. `), modes[s.mode]),
    s.voters && notice('warning', `The metadata voters should be ${s.voters.to.join(', ')}: ${s.voters.reason}.`),
    tiles({Mode: s.mode, Moving: count(s.moving_count), Planned: count(s.planned_count),
      'Pinned partitions': count(s.pinned_count)}),
    s.blocked.length > 0 && card('Blocked', table(blockedColumns, s.blocked)),
    card('Nodes', table(nodeColumns, s.nodes)),
    movesCard('Moving', s.moving, s.moving_count, 'The autopilot is not moving any partition.'),
    movesCard('Planned', s.planned, s.planned_count, 'No moves are planned.'),
    card('Recent actions', table(actionColumns, s.recent.toReversed(), 'None under this metadata leader.')),
  ])];
}
