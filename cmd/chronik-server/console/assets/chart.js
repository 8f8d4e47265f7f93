// Time series.

import {card, empty, h, time} from './ui.js';

/** Returns the columns of points, with a gap wherever two are more than maxGap seconds apart. */
function columns(points, keys, maxGap) {
  const rows = points.flatMap((p, i) => {
    const at = p.time_ms / 1000, row = [at, ...keys.map(key => p[key] < 0 ? null : p[key])];
    return at - points[i - 1]?.time_ms / 1000 > maxGap ? [[at - 1, ...keys.map(() => null)], row] : [row];
  });
  return [0, ...keys].map((_, i) => rows.map(row => row[i]));
}

/** series maps each label to a field of a point. Call update(points, maxGap) on the result. */
export function chart(view, title, series, format, whenEmpty = 'Collecting samples…') {
  const color = name => () => getComputedStyle(document.body).getPropertyValue(name);
  const axis = {stroke: color('--muted'), grid: {stroke: color('--line'), width: 1}, ticks: {show: false}};
  const clock = (at, seconds) => new Date(at * 1000).toLocaleTimeString('sv-SE').slice(0, seconds ? 8 : 5);
  const latest = (plot, i) => plot.data[i]?.at(-1);
  // A value between two gaps has no line.
  const isolated = ({data}, i) =>
    data[i].flatMap((v, at) => v != null && data[i][at - 1] == null && data[i][at + 1] == null ? [at] : []);
  const holder = h('div.chart', {role: 'img', 'aria-label': `Chart: ${title}`}), placeholder = empty(whenEmpty);
  const plot = new uPlot({
    width: 300, height: 140, padding: [8, 30, 0, 0], cursor: {y: false, drag: {x: false}},
    scales: {y: {range: (_, __, max) => [0, max * 1.15 || 1]}},
    axes: [
      {...axis, size: 26, space: 64, values: (_, ticks, __, ___, step) => ticks.map(at => clock(at, step < 60))},
      {...axis, size: 76, values: (_, ticks) => ticks.map(format)},
    ],
    series: [
      {label: 'Time', value: (p, at) => (at ??= latest(p, 0)) ? time(at * 1000).slice(11) : ''},
      ...Object.keys(series).map((label, i) => ({label, width: 2, stroke: color(['--accent', '--second'][i]),
        points: {show: false, filter: isolated, size: 5, fill: color(['--accent', '--second'][i])},
        value: (p, value, index, at) => format(at == null ? latest(p, index) : value)})),
    ],
  }, [0, ...Object.values(series)].map(() => []), holder);
  holder.append(placeholder);
  const observer = new ResizeObserver(() => requestAnimationFrame(() => {
    if (holder.clientWidth > 0 && !view.signal.aborted) plot.setSize({width: holder.clientWidth, height: 140});
  }));
  observer.observe(holder);
  matchMedia('(prefers-color-scheme: dark)')
    .addEventListener('change', () => plot.redraw(false), {signal: view.signal});
  view.signal.addEventListener('abort', () => {
    observer.disconnect();
    plot.destroy();
  });
  const update = (points, maxGap) => {
    const data = columns(points, Object.values(series), maxGap);
    placeholder.hidden = data[0].length > 1 && data[1].some(value => value != null);
    if (placeholder.hidden) plot.setData(data);
  };
  return Object.assign(card(title, holder), {update});
}
