// Exports a search by repeating its requests, so the node's limits and the user's rights apply as they do to the page.

import {Failure, api, topicPath} from './api.js';
import {ask, button, count, field, fill, h, missing, modal, muted, notice, plural, save, select} from './ui.js';

const maxRecords = 10000, maxCharacters = 32 << 20;

// A spreadsheet takes these for formulas, numbers, dates or booleans, even in quotes.
const converted = /^(?:[^\p{L}{[]|(?:true|false)\s*$|(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)\p{L}*[\s./-]*\d)/iu;
// One that splits at semicolons or tabs ignores our quotes, and so begins cells within ours.
const innerFormula = /([;\t\r\n])(?=[ "]*[=+\-@])/g;
const text = value => `"${`${converted.test(value) ? '\'' : ''}${value}`.replace(innerFormula, '$1\'').replaceAll('"', '""')}"`;

/** Returns a record's parts as [name, blob, problem]. */
function parts(r, columns) {
  if (columns) return columns.map((name, i) => [name, r.cells[i].value, r.cells[i].error]);
  return ['key', 'value'].map(name => [name, r[`decoded_${name}`]?.json ?? r[name], r[`decoded_${name}`]?.error]);
}

function csvRow(r, columns) {
  const all = parts(r, columns), at = new Date(r.timestamp_ms);
  const headersCut = r.headers.length < r.header_count || r.headers.some(x => x.value?.truncated);
  const notes = [...all.flatMap(([name, blob, problem]) => [problem ? `${name}: ${problem}` : !blob && `${name} is null`,
    blob?.base64 && `${name} is Base64`, blob?.truncated && `${name} is cut`]),
  headersCut && 'headers are cut', r.transaction !== 'committed' && r.transaction];
  const headers = r.headers.map(({key, value}) => [key, value?.base64 ? {base64: value.base64} : value?.text ?? null]);
  return [r.partition, r.offset, r.timestamp_ms === -1 ? '' : at.toJSON() ?? r.timestamp_ms,
    ...all.map(([, blob]) => blob ? text(blob.text ?? blob.base64) : ''),
    text(headers.length > 0 ? JSON.stringify(headers) : ''), text(notes.filter(Boolean).join(', '))].join(',');
}

const formats = {
  csv: {row: csvRow, end: '\r\n', // the byte order mark tells Excel that this is UTF-8
    head: columns => [`\ufeffpartition,offset,time,${(columns ?? ['key', 'value']).map(text).join(',')},headers,notes`]},
  jsonl: {row: r => JSON.stringify(r), end: '\n', head: () => []},
};

const isCut = r => r.headers.length < r.header_count ||
  [r.key, r.value, r.decoded_key?.json, r.decoded_value?.json, ...[...r.headers, ...r.cells ?? []].map(x => x.value)]
    .some(blob => blob?.truncated);

async function collect(topic, query, format, signal, progress) {
  const back = (query.from ?? 'newest') === 'newest', side = back ? 'before' : 'cursor';
  const out = {rows: [], cut: 0, skipped: 0, gaps: new Set()};
  for (let at, size = 0, scanned = 0; ;) {
    const page = await api('GET', `${topicPath(topic)}/records`, {query: {...query, [side]: at}, signal});
    out.columns = page.columns;
    out.skipped += page.unevaluated ?? 0;
    page.missing.forEach(gap => out.gaps.add(gap));
    for (const r of back ? page.records.toReversed() : page.records) {
      if (out.rows.length === maxRecords || size > maxCharacters) return {...out, full: true};
      out.rows.push(format.row(r, page.columns));
      size += out.rows.at(-1).length;
      out.cut += isCut(r);
    }
    if ((back ? page.earlier : page.remaining) === 0) return out;
    if (page[side] === at) return {...out, gaps: out.gaps.add('the rest, since reading made no progress')};
    at = page[side];
    scanned += page.scanned;
    fill(progress, h('progress'), ` ${plural(out.rows.length, 'record')} found, ${count(scanned)} read`);
  }
}

export function exportSearch(topic, query) {
  const progress = h('div'), closed = new AbortController();
  ask(`Export from ${topic}`, 'Export', [
    h('p', `This saves up to ${count(maxRecords)} records of the search that is shown, also those not loaded yet.`),
    field('Format', select('format', [['csv', 'CSV'], ['jsonl', 'JSON Lines']])),
    muted('In CSV, an apostrophe precedes text that a spreadsheet would convert. JSON Lines changes no text.'), progress,
  ], async ({format: name}) => {
    if (query.from === 'end') throw new Failure('A live tail has no end. Choose another value of From.');
    const format = formats[name];
    const {rows, columns, full, cut, skipped, gaps} = await collect(topic, query, format, closed.signal, progress);
    save(new Blob([...format.head(columns), ...rows].map(row => row + format.end)), `${topic}.${name}`);
    const whole = ['Use ', h('code', `chronik-server topic consume ${topic} --to-end -o json`), ' to get all of them.'];
    const result = modal('', h('div.stack', h('h2', `Exported ${plural(rows.length, 'record')}`), missing([...gaps]),
      full && notice('warning', 'More records match than an export holds. ', whole),
      cut > 0 && notice('warning', `The file marks ${plural(cut, 'record')} as cut. `, whole),
      skipped > 0 && notice('warning', `Skipped ${plural(skipped, 'record')} for which the filter failed.`),
      h('div.bar.end', button('Close', () => result.close()))));
  }).addEventListener('close', () => closed.abort());
}
