// The view of the prefixes that hold the keys, the bytes and the history.

import { ask } from '/calls.js';
import { bar, count, el, name, plural, quote, size, unquote } from '/text.js';

const COLUMNS = ['Prefix', 'Share', 'Keys', 'Size', 'Old revisions', 'History'];

const weight = (usage) => usage.bytes + usage.history_bytes;

export class UsageView {
  #headline = el('h1');
  #about = el('p', { className: 'about' });
  #rows = el('tbody');
  #table = el('table', {}, el('thead', {}, el('tr', {}, COLUMNS.map((title) => el('th', { scope: 'col' }, title)))), this.#rows);
  #stop = null;

  constructor() {
    this.element = el('div', {}, this.#headline, this.#about, el('div', { className: 'usage' }, this.#table));
  }

  /** Counts once and does not update, because the member reads all its revisions for it. */
  async show(rest) {
    this.hide();
    this.#stop = new AbortController();
    const { signal } = this.#stop;
    const base = unquote(rest);
    this.#headline.textContent = 'Counting …';
    this.#about.textContent = '';
    this.#table.hidden = true;
    try {
      // The keys of Kubernetes all have the same first level.
      const depth = base ? 1 : 2;
      this.#draw(base, depth, await ask('usage', { prefix: btoa(base), depth }, signal));
    } catch (error) {
      if (signal.aborted) return;
      this.#headline.textContent = 'The usage cannot be read.';
      this.#about.textContent = `${error.message}.`;
    }
  }

  hide() {
    this.#stop?.abort();
  }

  #draw(base, askedDepth, { revision, depth, count: all, total, prefixes }) {
    const where = base ? ` below ${name(base)}` : '';
    this.#headline.textContent = `${size(total.bytes)} in ${plural(total.keys, 'key')}${where}, and ${size(total.history_bytes)} of history.`;
    this.#about.textContent = [
      `Sizes before compression, at revision ${count(revision)}. A compaction removes the history.`,
      prefixes.length < all && `The largest ${count(prefixes.length)} of ${count(all)} prefixes are shown.`,
      depth < askedDepth && 'The next level has too many prefixes to count.',
    ].filter(Boolean).join(' ');
    this.#rows.replaceChildren(...prefixes.map((usage) => row(base, usage, weight(usage) / weight(total))));
    this.#table.hidden = !prefixes.length;
  }
}

function row(base, usage, part) {
  const prefix = atob(usage.prefix);
  const share = bar();
  share.fill(part);
  const title = prefix === base ? 'Keys at this level' : el('a', { href: `#/usage/${quote(prefix)}` }, name(prefix));
  const cells = [share.element, count(usage.keys), size(usage.bytes), count(usage.history_revisions), size(usage.history_bytes)];
  return el('tr', {}, el('th', { scope: 'row' }, title), cells.map((cell) => el('td', {}, cell)));
}
