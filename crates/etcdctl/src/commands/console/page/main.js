// Shows the selected view, and above it the state of the cluster.

import { ask, follow, pause, takeToken } from '/calls.js';
import { ClusterView } from '/cluster.js';
import { KeysView } from '/keys.js';
import { LeasesView } from '/leases.js';
import { el } from '/text.js';
import { UsageView } from '/usage.js';

const main = document.getElementById('main');
const state = document.getElementById('state');

function showState(kind, text) {
  state.className = `state ${kind}`;
  state.textContent = text;
}

/** Receives overviews of the cluster while the page is visible. */
async function followCluster(cluster) {
  for (;;) {
    const stop = new AbortController();
    const hide = () => document.hidden && stop.abort();
    document.addEventListener('visibilitychange', hide);
    try {
      await follow('cluster', {}, stop.signal, (look) => {
        cluster.take(look);
        const summary = cluster.summary();
        showState(summary.kind, summary.short);
        document.title = summary.kind === 'good' ? 'etcd console' : `${summary.short} – etcd console`;
      });
    } catch (error) {
      if (!stop.signal.aborted) showState('bad', error.status === 401 ? 'No access' : 'Console has ended');
    }
    document.removeEventListener('visibilitychange', hide);
    while (document.hidden) await new Promise((shown) => document.addEventListener('visibilitychange', shown, { once: true }));
    await pause(1000);
  }
}

async function start() {
  takeToken();
  let options;
  try {
    options = await ask('options');
  } catch (error) {
    showState('bad', 'No access');
    const text = error.status === 401
      ? 'Open the URL that etcdctl console has printed. It contains the token that this window needs.'
      : `${error.message}.`;
    main.replaceChildren(el('p', { className: 'notice' }, text));
    return;
  }
  const views = { cluster: new ClusterView(options), keys: new KeysView(options), leases: new LeasesView(), usage: new UsageView() };
  let current = null;
  const route = () => {
    const [, view = 'cluster', rest = ''] = location.hash.match(/^#\/(\w+)\/?(.*)$/) ?? [];
    const next = views[view] ?? views.cluster;
    if (next !== current) {
      current?.hide();
      current = next;
      main.replaceChildren(next.element);
      main.dataset.view = view;
      for (const link of document.querySelectorAll('nav a')) {
        const isHere = link.hash === `#/${view}`;
        if (isHere) link.setAttribute('aria-current', 'page');
        else link.removeAttribute('aria-current');
      }
    }
    next.show(rest);
  };
  addEventListener('hashchange', route);
  addEventListener('keydown', (event) => {
    if (event.key !== '/' || event.ctrlKey || event.metaKey || event.target.matches('input, textarea')) return;
    event.preventDefault();
    if (current !== views.keys) location.hash = '#/keys';
    requestAnimationFrame(() => views.keys.focusPrefix());
  });
  route();
  followCluster(views.cluster);
}

start();
