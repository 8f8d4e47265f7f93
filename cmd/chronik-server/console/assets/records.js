// Browsing, searching and tailing are one loop of bounded requests, each continuing at the previous one's cursor.

import {api, pause, topicPath} from './api.js';
import {exportSearch} from './export.js';
import {produce, resend} from './produce.js';
import {marks, preview, recordDialog} from './record.js';
import {may} from './rights.js';
import {action, badge, button, card, count, failure, field, fill, h, input, instant, localTime, missing, muted, notice, plural,
  redraw, select, table, timeColumn, timeLabel} from './ui.js';

const pageSize = 50;
const maxRows = 500;

const problemBadge = (text, title) => h('span.badge.warning', {title}, text);
const readable = (blob, decoded) => [decoded?.error && problemBadge('not decoded', decoded.error), preview(decoded?.json ?? blob)];

function controls(view, ...buttons) {
  const {from = 'newest', partition, q, where, columns, decode} = view.query;
  const kind = /^\d+$/.test(from) ? 'offset' : Date.parse(from) ? 'time' : from;
  const start = select('from', [['newest', 'Newest'], ['start', 'Oldest'], ['offset', 'Offset'], ['time', 'Time'],
    ['end', 'Live tail']], kind);
  const offset = input('offset', {type: 'number', min: 0, required: true, value: kind === 'offset' && from});
  const at = input('time', {type: 'datetime-local', step: 1, required: true, max: '9999-12-31T23:59:59',
    value: localTime(kind === 'time' ? from : Date.now() - 600000).replace(' ', 'T')});
  const text = input('q', {type: 'search', placeholder: 'Text in key, value or headers', title: 'Key: /', value: q});
  const extra = h('div.stack');
  const choose = () => fill(extra, {offset: field('Offset', offset), time: field(timeLabel, at)}[start.value]);
  choose();
  // A phone hides the options until they are wanted, but never one that narrows the list.
  const more = h('button.narrow', {type: 'button', 'aria-expanded': String(!!(partition || where || columns)),
    onclick: () => more.setAttribute('aria-expanded', more.ariaExpanded !== 'true')}, 'More');
  const element = h('form.bar.fields.controls', {onsubmit: event => {
    event.preventDefault();
    const values = Object.fromEntries(new FormData(element));
    view.update({partition: values.partition, q: values.q, where: values.where, columns: values.columns, decode: values.decode,
      from: values.from === 'time' ? instant(values.time) : values.offset ?? values.from});
  }}, field('From', start), extra,
  h('div.grow', field('Search', text)), h('button.primary', {type: 'submit'}, 'Show'), more,
  h('div.bar.fields.options',
    field('Partition', input('partition', {type: 'number', min: 0, max: 999999, placeholder: 'All', value: partition})),
    field('Show as', select('decode', [['', 'Decoded'], ['false', 'Bytes']], decode)), buttons),
  h('div.pair.options',
    field('Filter', input('where', {placeholder: 'value.amount > 100 && key == "a"', spellcheck: 'false', value: where})),
    field('Columns', input('columns', {placeholder: 'key, value.id, value.amount', spellcheck: 'false', value: columns}))));
  start.addEventListener('change', () => {
    choose();
    if (!extra.firstChild) element.requestSubmit();
  });
  return element;
}

/** Passes a click in a row to the row's button, which also serves the keyboard. Selecting text opens nothing. */
function openRow({target}) {
  if (target.closest('a, button') || !getSelection().isCollapsed) return;
  const opener = target.closest('tbody tr')?.querySelector('button');
  opener?.focus({preventScroll: true}); // the dialog returns the focus here
  opener?.click();
}

export function recordsTab(view, topic, described) {
  const problem = h('div.stack'), list = h('div.records', {onclick: openRow}), status = h('div.bar.status');
  const shown = (r, part) => readable(r[part], view.query.decode === 'false' ? null : r[`decoded_${part}`]);
  const cell = ({value, error}) => error ? problemBadge('error', error) : preview(value);
  const open = first => recordDialog(topic, first, view.query.context, {has, neighbour},
    async r => resend(topic, r, (await described).mirror, produced));
  const columns = chosen => [
    ['Offset', r => button(String(r.offset), () => open(r), 'link'), 'number'],
    ['Partition', r => r.partition, 'number.optional'],
    timeColumn('Time', r => r.timestamp_ms, 'optional'),
    ...chosen ? [...chosen.map((name, i) => [name, r => cell(r.cells[i])]), ['', marks]] :
      [['Key', r => shown(r, 'key'), 'key'], ['Value', r => [marks(r), r.value && shown(r, 'value')], 'rest']],
  ];
  // pages are adjacent responses, oldest first. older is the direction of the last read.
  let running, pages, scanned, older, incomplete, unevaluated, filterError;
  const rows = () => pages.flatMap(page => page.records);
  const left = back => (back ? pages[0]?.earlier : pages.at(-1)?.remaining) ?? 0;
  const newestFirst = () => ['newest', 'end'].includes(view.query.from ?? 'newest');
  const listed = () => newestFirst() ? rows().toReversed() : rows();

  // A step of 1 goes down the list. A record that a live tail has dropped lies below its end.
  const loaded = (r, step) => {
    const all = listed(), at = all.indexOf(r);
    return all[(at < 0 ? all.length : at) + step];
  };
  const goesBack = step => (step > 0) === newestFirst();
  const has = (r, step) => !!loaded(r, step) || (view.query.from !== 'end' && left(goesBack(step)) > 0);
  const neighbour = async (r, step) => {
    if (!loaded(r, step) && has(r, step)) await read(goesBack(step));
    return loaded(r, step);
  };

  const whenEmpty = (busy, cancelled) => {
    const {from, q, where} = view.query, tail = from === 'end';
    if (busy) return tail ? 'Waiting for new records…' : 'Reading…';
    if (cancelled) return tail ? 'Paused.' : 'Cancelled before a record was found.';
    if (incomplete) return 'No records in the partitions that could be read.';
    if (where) return `No record ${left(true) + left(false) > 0 ? 'from here on ' : ''}matches the filter.`;
    if (left(true) + left(false) > 0) return q ? 'No record from here on contains this text.' : 'No records from here on.';
    return q ? 'No record contains this text.' : 'No records here yet.';
  };

  const draw = (busy, cancelled) => {
    const {from = 'newest', q, where} = view.query, tail = from === 'end';
    const all = rows(), resume = () => read(older);
    const toGo = back => left(back) > 0 && muted(`${plural(left(back), back ? 'older offset' : 'newer offset')} to go`);
    const more = back => !busy && !tail && (cancelled && back === older ? [button('Continue', resume), toGo(back)] :
      (left(back) > 0 || !back && newestFirst()) && [button(back ? 'Load older' : 'Load newer', () => read(back)), toGo(back)]);
    const below = more(newestFirst());
    redraw(list, table(columns(pages[0]?.columns), listed(), whenEmpty(busy, cancelled)),
      below && h('div.bar.pager', below));
    const stop = () => {
      running.abort();
      draw(false, true);
    };
    redraw(status, busy && button(tail ? 'Pause' : 'Cancel', stop), more(!newestFirst()),
      !busy && tail && button('Resume', resume),
      busy && (tail ? badge('live', 'ok') : h('progress', {max: scanned + left(older) || 1, value: scanned})),
      (busy || tail) && toGo(older),
      h('span.muted.total', `${plural(all.length, 'record')} shown${q || where ? `, ${count(scanned)} searched` : ''}`));
  };

  /** Adds a page at one end, and drops whole pages at the other, so that both cursors stay exact. */
  const attach = page => {
    const {before, earlier, cursor, remaining} = page;
    if (pages.length > 0 && page.records.length === 0) {
      Object.assign(pages.at(older ? 0 : -1), older ? {before, earlier} : {cursor, remaining});
    } else {
      pages = older ? [page, ...pages] : [...pages, page];
    }
    while (rows().length > maxRows) {
      const [dropped] = pages.splice(older ? -1 : 0, 1);
      if (older) pages.at(-1).remaining ||= dropped.records.length;
    }
  };

  function search() {
    const {from, partition, q, where, context, decode} = view.query;
    return {from, partition, q, where, context, columns: view.query.columns, decode: decode || 'true'};
  }

  async function read(back) {
    running?.abort();
    running = new AbortController();
    older = back;
    const signal = AbortSignal.any([view.signal, running.signal]);
    const query = search(), tail = query.from === 'end', side = back ? 'before' : 'cursor';
    draw(true);
    for (let found = 0; ;) {
      const at = pages.at(back ? 0 : -1)?.[side];
      let page;
      try {
        page = await api('GET', `${topicPath(topic)}/records`, {query: {...query, [side]: at}, signal});
      } catch (error) {
        if (signal.aborted) return;
        fill(problem, failure(error));
        if (tail && error.status === 503) { // the node is busy, which must not end a tail
          await pause(1000, signal);
          continue;
        }
        draw(false);
        if (rows().length === 0) fill(list, h('div.padded', button('Try again', () => read(back))));
        return;
      }
      if (signal.aborted) return;
      if (!at) pages = [];
      attach(page);
      scanned += page.scanned;
      found += page.records.length;
      incomplete = page.missing.length > 0;
      unevaluated += page.unevaluated ?? 0;
      filterError ??= page.filter_error;
      fill(problem, missing(page.missing), unevaluated > 0 &&
        notice('warning', `Skipped ${plural(unevaluated, 'record')} for which the filter failed, such as ${filterError}`));
      const stuck = page[side] === at, behind = !stuck && left(back) > 0, more = tail || behind && found < pageSize;
      if (!tail || !stuck) draw(more);
      if (!more) return;
      await pause(tail ? (behind ? 100 : 1000) : 0, signal);
    }
  }

  const restart = () => {
    [pages, scanned, unevaluated, filterError] = [[], 0, 0, null];
    read((view.query.from ?? 'newest') === 'newest');
  };
  view.onUpdate.push(restart);
  restart();
  const produced = () => view.query.from === 'end' || view.update({});
  const writes = h('div');
  described.then(t => fill(writes, !t.mirror && may('WRITE', 'topic') && action('Produce a record', () => produce(view, topic, produced))));
  return [controls(view, button('Export', () => exportSearch(topic, search())), writes), problem, card(null, status, list)];
}
