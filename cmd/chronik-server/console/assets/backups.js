// Restore points, and the overview's cards for them and for security.

import {badge, bytes, card, count, duration, exactTime, h, heading, link, listQuery, live, muted, pager, searchBox, table,
  time, timeColumn} from './ui.js';

const help = page => ['See ', h('code', `chronik-server help ${page}`), '.'];
const statusCard = (title, tone, headline, ...details) =>
  h(`section.card.padded.verdict.${tone}`, muted(title), h('b', headline), details.map(d => d && h('div', d)));

export function securityCard({state, gaps}, whyUnknown = 'Not every node has answered.') {
  const [tone, headline, text] = {
    secured: ['ok', 'Secured', 'Every Kafka listener needs a login and TLS, and ACLs are enforced.'],
    partial: ['warning', 'Partly secured'],
    local: ['warning', 'Not secured', 'Kafka clients need no login, but can connect only from the nodes\' own machines.'],
    open: ['critical', 'Not secured'],
  }[state] ?? ['', 'Unknown', whyUnknown];
  return statusCard('Security', tone, headline, text, ...state === 'local' ? [] : gaps.map(gap => `${gap[0].toUpperCase()}${gap.slice(1)}.`),
    gaps.length > 0 && help('security'));
}

export function backupCard(b, more, whyUnknown = 'The metadata leader has not reported its restore points.') {
  const schedule = b.interval_ms > 0 ? `One is taken every ${duration(b.interval_ms / 1000)}.` : b.interval_ms === 0 && 'None are scheduled.';
  const [tone, headline, text] = {
    verified: () => [b.stale ? 'warning' : b.interval_ms > 0 ? 'ok' : '', `Taken ${duration(Math.max(1, Math.round(b.verified_age_ms / 1000)))} ago`,
      [`Taken ${time(b.verified.taken)}, verified ${time(b.verified.passed)}.`, b.stale && ' No newer complete point has been verified.']],
    unverified: () => ['warning', 'Not known', `The newest point was taken ${time(b.newest)}. ` +
      'No complete point has passed a verification under the current metadata leader.'],
    none: () => ['warning', 'No restore point', ['Take one with ', h('code', 'chronik-server backup create'), '.']],
    no_store: () => ['warning', 'No backups', ['The cluster has no object store. ', help('disaster-recovery')]],
  }[b.state]?.() ?? ['', 'Unknown', whyUnknown];
  return statusCard('Last verified restore point', b.problems.length > 0 ? 'critical' : tone, headline, text,
    ...b.problems.slice(0, 3).map(p => `${p[0].toUpperCase()}${p.slice(1)}.`),
    [schedule, more && b.state !== 'no_store' && [' ', link('/backups', {}, 'All restore points')]]);
}

function verification({error, verification: v}) {
  if (error) return [badge('unreadable', 'critical'), h('div.muted', error)];
  if (!v) return muted('not known');
  return v.problem ? [badge('failed', 'critical'), h('div.muted', v.problem)] :
    h('span', {title: exactTime(v.passed)}, badge('passed', 'ok'));
}

function contents(p) {
  const lacks = [...p.lacks ?? [], ...p.omitted_credentials ?? []];
  return [p.lacks ? badge('partial', 'warning') : badge(p.scheduled ? 'scheduled' : 'manual'),
    lacks.length > 0 && h('div.muted', `Lacks ${lacks.slice(0, 5).join(', ')}`, lacks.length > 5 && ` and ${count(lacks.length - 5)} more`)];
}

export function backupsPage(view) {
  const readable = cell => p => p.error ? '–' : cell(p);
  return [heading('Backups', searchBox(view, 'Search ids')),
    live(view, '/backups', () => ({q: view.query.q, ...listQuery(view)}), data => [
      backupCard(data.status),
      data.status.state !== 'no_store' && card(null, table([
        timeColumn('Taken', p => p.time, '', 'time'),
        ['Verification', verification, 'wrap'],
        ['Kind', readable(contents), 'wrap'],
        ['Id', p => h('code', p.id), '', 'id'],
        ['Topics', readable(p => count(p.topics)), 'number.optional', 'topics'],
        ['Size', readable(p => bytes(p.bytes)), 'number', 'bytes'],
        ['Uploaded', readable(p => bytes(p.uploaded_bytes)), 'number.optional', 'uploaded_bytes'],
      ], data.items, view.query.q ? 'No id matches the search.' : 'No restore points.', view), pager(view, data)),
      data.total > 0 && h('div.muted', 'Take, verify and restore points with ', h('code', 'chronik-server backup'), '.'),
    ], 30000)];
}
