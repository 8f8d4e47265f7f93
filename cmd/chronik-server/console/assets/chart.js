// Time series. The browser keeps the samples, so a node does no work while nobody looks.

import {card, empty, h} from './ui.js';

const hour = 3600;
// A longer time without a sample is drawn as a gap.
const maxGap = 30;

/** The samples [seconds, value...] of the last hour, which survive a reload of the tab. */
export class History {
  constructor(key) {
    this.key = key;
    this.samples = JSON.parse(sessionStorage.getItem(key)) ?? [];
  }

  add(...values) {
    const now = Date.now() / 1000, last = this.samples.at(-1);
    if (last && now - last[0] > maxGap) this.samples.push([last[0] + 1, ...values.map(() => null)]);
    this.samples = [...this.samples.filter(([at]) => at > now - hour && at < now), [now, ...values]];
    try {
      sessionStorage.setItem(this.key, JSON.stringify(this.samples));
    } catch {
      sessionStorage.clear(); // full
    }
  }
}

/** series maps each label to its index in a sample. Call update on the result after adding a sample. */
export function chart(view, title, history, series, format, whenEmpty = 'Collecting samples…') {
  const color = name => () => getComputedStyle(document.body).getPropertyValue(name);
  const axis = {stroke: color('--muted'), grid: {stroke: color('--line'), width: 1}, ticks: {show: false}};
  const clock = (at, seconds) => new Date(at * 1000).toLocaleTimeString('sv-SE').slice(0, seconds ? 8 : 5);
  const latest = (plot, i) => plot.data[i]?.at(-1);
  const holder = h('div.chart', {role: 'img', 'aria-label': `Chart: ${title}`}), placeholder = empty(whenEmpty);
  const plot = new uPlot({
    width: 300, height: 140, padding: [8, 30, 0, 0], cursor: {y: false, drag: {x: false}},
    scales: {y: {range: (_, __, max) => [0, max * 1.15 || 1]}},
    axes: [
      {...axis, size: 26, space: 90, values: (_, ticks, __, ___, step) => ticks.map(at => clock(at, step < 60))},
      {...axis, size: 76, values: (_, ticks) => ticks.map(format)},
    ],
    series: [
      {label: 'Time', value: (p, at) => (at ??= latest(p, 0)) ? clock(at, true) : ''},
      ...Object.keys(series).map((label, i) => ({label, width: 2, stroke: color(['--accent', '--second'][i]),
        value: (p, value, index, at) => format(at == null ? latest(p, index) : value)})),
    ],
  }, [0, ...Object.values(series)].map(() => []), holder);
  holder.append(placeholder);
  const observer = new ResizeObserver(() => requestAnimationFrame(() => {
    if (holder.clientWidth > 0 && !view.signal.aborted) plot.setSize({width: holder.clientWidth, height: 140});
  }));
  observer.observe(holder);
  view.signal.addEventListener('abort', () => {
    observer.disconnect();
    plot.destroy();
  });
  const update = () => {
    const data = [0, ...Object.values(series)].map(i => history.samples.map(sample => sample[i]));
    placeholder.hidden = data[0].length > 1 && data[1].some(value => value != null);
    if (placeholder.hidden) plot.setData(data);
  };
  return Object.assign(card(title, holder), {update});
}
