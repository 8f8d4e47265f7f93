// The progress of each node's background work.

import {badge, bytes, card, duration, h, heading, link, live, muted, rate, table} from './ui.js';

/** A bar without a value shows that the total is unknown. */
function progress({kind, done_bytes: done, total_bytes: total}) {
  const known = total >= 0;
  return [h('progress', {'aria-label': kind, ...known && {max: total || 1, value: done}}),
    h('div.muted', bytes(done), known && ` of ${bytes(total)}`)];
}

function status({error, task}) {
  if (error) return [badge('unknown', 'warning'), h('div.muted', error)];
  if (!task) return muted('No tasks');
  return [task.behind ? [badge('behind', 'warning'), ` ${task.behind}`] : badge('running', 'ok'), task.detail && h('div.muted', task.detail)];
}

export function tasksPage(view) {
  const running = cell => row => row.task ? cell(row.task) : '–';
  const rowsOf = n => n.tasks?.length > 0 ? n.tasks.map(task => ({node: n.node, task})) : [n];
  return [heading('Tasks'), live(view, '/tasks', () => ({}), ({nodes}) => [
    card(null, table([
      ['Node', row => row.node],
      ['Task', running(t => t.kind)],
      ['Progress', running(progress)],
      ['Rate', running(t => rate(t.bytes_per_second)), 'number.optional'],
      ['Time left', running(t => duration(t.time_left_ns / 1e9)), 'number'],
      ['Status', status, 'wrap'],
    ], nodes.flatMap(rowsOf), 'No nodes.')),
    nodes.some(n => n.tasks?.some(t => t.behind)) &&
      h('div.muted', 'The findings in the ', link('/', {}, 'overview'), ' say what to do about a task that is behind.'),
  ])];
}
