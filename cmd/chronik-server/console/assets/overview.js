import {History, chart} from './chart.js';
import {badge, bytes, card, count, duration, h, heading, live, muted, notice, plural, rate, sum, table, tiles, time}
  from './ui.js';

/** Estimates a quantile of what the nodes' histograms have gained. */
function quantile(pairs, name, q) {
  const buckets = pairs.find(([now]) => now[name].length)?.[0][name] ?? [];
  const gained = buckets.map((_, i) =>
    sum(pairs, ([now, before]) => (now[name][i]?.count ?? 0) - (before[name][i]?.count ?? 0)));
  const rank = q * gained.at(-1);
  if (!(rank > 0)) return null;
  const i = gained.findIndex(n => n >= rank);
  const low = buckets[i - 1]?.seconds ?? 0, below = gained[i - 1] ?? 0;
  return low + (buckets[i].seconds - low) * (rank - below) / (gained[i] - below);
}

function sample(history, nodes, previous) {
  // A node that has restarted counts from zero again.
  const pairs = nodes.map(n => [n.stats, previous.get(n.id)]).filter(([now, before]) => now && before &&
    now.time_ms > before.time_ms && now.time_ms - before.time_ms < 30000 &&
    now.bytes_in >= before.bytes_in && now.bytes_out >= before.bytes_out);
  nodes.forEach(n => previous.set(n.id, n.stats));
  if (pairs.length === 0) return;
  const perSecond = name =>
    sum(pairs, ([now, before]) => (now[name] - before[name]) * 1000 / (now.time_ms - before.time_ms));
  history.add(perSecond('bytes_in'), perSecond('bytes_out'),
    ...['produce', 'fsync'].flatMap(name => [0.5, 0.99].map(q => quantile(pairs, name, q))),
    Math.min(...pairs.map(([now]) => now.disk_free)));
}

const nodeColumns = controller => [
  ['Node', n => n.id],
  ['State', n => [n.online ? badge('up', 'ok') : badge('down', 'critical'), n.id === controller && badge('controller')]],
  ['Address', n => [n.address, n.rack !== '' && muted(` rack ${n.rack}`)]],
  ['Leaders', n => count(n.leaders), 'number'],
  ['Replicas', n => count(n.replicas), 'number'],
  ['Connections', n => count(n.stats?.connections), 'number'],
  ['Disk free', n => [bytes(n.stats?.disk_free), n.stats && muted(` of ${bytes(n.stats.disk_total)}`)], 'number'],
];

const tones = {warning: 'warning', critical: 'critical'};

function findingsCard(report) {
  return card(`Doctor's findings at ${time(Date.now()).slice(-8)}`, table([
    ['Severity', f => badge(f.severity, tones[f.severity])],
    ['Problem', f => f.problem, 'wrap'],
    ['What to do', f => f.advice, 'wrap'],
  ], report.findings, 'No problems found.'));
}

/** The overview's sentence, with the doctor's verdict if that is not fine. */
function health(data, report) {
  const serious = report?.findings.filter(f => tones[f.severity]) ?? [];
  const tone = ['critical', 'warning'].find(t => t === data.health || t === report?.status) ?? 'ok';
  return notice(tone, h('b', data.summary),
    serious.length > 0 && ` The doctor has found ${plural(serious.length, 'problem')}; see below.`);
}

export function overviewPage(view) {
  const history = new History('overview'), previous = new Map();
  const charts = [
    chart(view, 'Throughput', history, {In: 1, Out: 2}, rate),
    chart(view, 'Produce latency', history, {p50: 3, p99: 4}, duration, 'Waiting for produce requests…'),
    chart(view, 'Log write and fsync', history, {p50: 5, p99: 6}, duration, 'Waiting for writes…'),
    chart(view, 'Free space on the fullest disk', history, {Free: 7}, bytes),
  ];
  const grid = h('div.charts', charts);
  let report, doctor;
  const examine = () => live(view, '/doctor', () => ({}), data => findingsCard(report = data), 60000);
  return [heading('Overview'), live(view, '/overview', () => ({}), data => {
    sample(history, data.nodes, previous);
    charts.forEach(c => c.update());
    return [
      health(data, report),
      tiles({'Nodes up': `${data.nodes.filter(n => n.online).length} of ${data.nodes.length}`,
        Topics: count(data.topics), Partitions: count(data.partitions),
        'Under-replicated': count(data.under_replicated), 'Without a leader': count(data.offline)}),
      // Both need Describe on the cluster.
      data.nodes.some(n => n.stats) && [grid, doctor ??= examine()],
      card('Nodes', table(nodeColumns(data.controller), data.nodes)),
    ];
  })];
}
