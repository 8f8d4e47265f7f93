import {backupCard, securityCard} from './backups.js';
import {chart} from './chart.js';
import {badge, bytes, card, count, duration, fill, h, heading, link, live, muted, notice, plural, rate, table, tiles, time}
  from './ui.js';

const nodeColumns = controller => [
  ['Node', n => link('/node', {id: n.id}, `Node ${n.id}`)],
  ['State', n => [n.online ? badge('up', 'ok') : badge('down', 'critical'), n.id === controller && badge('controller')]],
  ['Address', n => [n.address, n.rack !== '' && muted(` rack ${n.rack}`)], 'optional'],
  ['Leaders', n => count(n.leaders), 'number'],
  ['Replicas', n => count(n.replicas), 'number.optional'],
  ['Connections', n => count(n.stats?.connections), 'number.optional'],
  ['Disk free', n => [bytes(n.stats?.disk_free), n.stats && muted(` of ${bytes(n.stats.disk_total)}`)], 'number'],
];

const tones = {warning: 'warning', critical: 'critical'};

const withCode = text => text.split('`').map((part, i) => i % 2 ? h('code', part) : part);

function findingsCard(report) {
  return card(`Doctor's findings at ${time(Date.now()).slice(11)}`, table([
    ['Severity', f => badge(f.severity, tones[f.severity])],
    ['Problem', f => withCode(f.problem), 'wrap'],
    ['What to do', f => withCode(f.advice), 'wrap'],
  ], report.findings, 'No problems found.'));
}

/** The overview's sentence, with the doctor's verdict if that is not fine. */
function health(data, report) {
  const serious = report?.findings.filter(f => tones[f.severity]) ?? [];
  const tone = ['critical', 'warning'].find(t => t === data.health || t === report?.status) ?? 'ok';
  return notice(tone, h('b', data.summary),
    serious.length > 0 && ` The doctor has found ${plural(serious.length, 'problem')}; see below.`);
}

/** The last hour of one node, or of all. */
export function historyCharts(view, node) {
  const all = [
    chart(view, 'Throughput', {In: 'bytes_in_per_second', Out: 'bytes_out_per_second'}, rate),
    chart(view, 'Produce latency', {p50: 'produce_p50', p99: 'produce_p99'}, duration, 'No produce requests yet.'),
    chart(view, 'Log write and fsync', {p50: 'fsync_p50', p99: 'fsync_p99'}, duration, 'No writes yet.'),
    chart(view, node === undefined ? 'Free space on the fullest disk' : 'Free space', {Free: 'disk_free'}, bytes),
  ];
  const grid = h('div.charts', all);
  return live(view, '/history', () => ({node}), ({points}) => {
    all.forEach(c => c.update(points, 30));
    return grid;
  });
}

const safeguards = view => live(view, '/safeguards', () => ({}),
  ({security, backup}) => h('div.charts', securityCard(security), backupCard(backup, true)), 30000);

// Asking without the right would only fill the list of denials.
function unknownSafeguards() {
  const why = 'This needs Describe on the cluster, and a node that answers.';
  return h('div.charts', securityCard({gaps: []}, why), backupCard({problems: []}, false, why));
}

export function overviewPage(view) {
  let overview, report, history, doctor, guarded;
  const verdict = h('div.stack'), judge = () => fill(verdict, health(overview, report));
  const examine = () => live(view, '/doctor', () => ({}), data => {
    report = data;
    judge();
    return findingsCard(report);
  }, 60000);
  return [heading('Overview'), live(view, '/overview', () => ({}), data => {
    if (overview && overview.summary !== data.summary) setTimeout(view.update, 0, {}); // the findings are out of date
    overview = data;
    const described = data.nodes.some(n => n.stats); // the user has Describe on the cluster
    return [
      judge(),
      tiles({'Nodes up': `${data.nodes.filter(n => n.online).length} of ${data.nodes.length}`,
        Topics: count(data.topics), 'Partitions, incl. internal': count(data.partitions),
        'Under-replicated': count(data.under_replicated), 'Without a leader': count(data.offline)}),
      described ? guarded ??= safeguards(view) : unknownSafeguards(),
      described && [history ??= historyCharts(view), doctor ??= examine()],
      card('Nodes', table(nodeColumns(data.controller), data.nodes)),
    ];
  })];
}
