// The view of the cluster: its members, their problems and their metrics.

import { Chart, SPAN, spanOf } from '/chart.js';
import { bar, count, el, plural, seconds, size } from '/text.js';

const ROLES = {
  leader: 'Leader', follower: 'Follower', learner: 'Learner', new: 'Never started', down: 'Does not respond',
  waiting: 'Waiting',
};

const serves = (member) => !['down', 'new', 'waiting'].includes(member.state);

/** The metrics with a chart: field of the overview, label and explanation. */
const MEASURES = [
  ['log_sync', 'Log sync', 'The 99th percentile of WAL syncs'],
  ['request', 'Requests', 'The 99th percentile of requests'],
  ['read', 'Read from here', 'The duration of a read that needs a quorum, measured by this console'],
];

/** The minimum value at the top of the scale, in milliseconds. */
const LEAST = 5;

/** The number of entries that an up-to-date member may seem to be behind: members are not read at the same time. */
const IN_STEP = 100;

export class ClusterView {
  #looks = [];
  #rows = new Map();
  #headline = el('h1', {}, 'Loading …');
  #about = el('p', { className: 'about' });
  #problems = el('ul', { className: 'problems' });
  #figures = el('dl', { className: 'figures' });
  #span = el('p');
  #members = el('ul', { className: 'members' });

  constructor({ endpoints }) {
    this.#about.textContent = endpoints.join(', ');
    this.element = el('div', {}, this.#headline, this.#about, this.#problems, this.#figures,
      el('section', { 'aria-label': 'Members' },
        el('div', { className: 'section' }, el('h2', {}, 'Members'),
          this.#span),
        this.#members));
  }

  show() {}

  hide() {}

  take(look) {
    // A new connection starts with the overviews of the last minutes.
    if (this.#looks.length && look.at <= this.#looks.at(-1).at) return;
    look.members.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
    look.problems = merge(look.problems);
    this.#looks.push(look);
    this.#looks = this.#looks.filter((old) => look.at - old.at <= SPAN);
    cancelAnimationFrame(this.drawing);
    this.drawing = requestAnimationFrame(() => this.#draw(look));
  }

  /** Summarizes the state of the cluster. */
  summary() {
    const { members, problems } = this.#looks.at(-1);
    const up = members.filter(serves).length;
    const all = members.length;
    const kind = problems.some(({ severity }) => severity === 'critical') ? 'bad'
      : problems.length || up < all ? 'warn' : 'good';
    if (up < all) {
      return { kind, short: `${up} of ${all} members`, long: `${up} of ${all} members ${up === 1 ? 'responds' : 'respond'}.` };
    }
    if (problems.length) {
      const found = plural(problems.length, 'problem');
      return { kind, short: found, long: `${all === 1 ? 'The member responds' : `All ${all} members respond`}, with ${found}.` };
    }
    return { kind, short: plural(all, 'member'), long: all === 1 ? 'The member is healthy.' : `All ${all} members are healthy.` };
  }

  #draw(look) {
    const summary = this.summary();
    this.#headline.textContent = summary.long;
    this.#headline.className = summary.kind;
    const leader = look.members.find((member) => member.state === 'leader');
    const autopilot = leader?.autopilot ?? look.members.find((member) => member.autopilot)?.autopilot;
    this.#about.textContent = [
      leader ? `${leader.name || leader.id} is the leader in term ${look.term}` : 'There is no leader',
      look.cluster && `cluster ${look.cluster}`,
      autopilot && `autopilot with ${autopilot.voters} of ${plural(autopilot.size, 'voter')}`,
    ].filter(Boolean).join(' · ');
    this.#problems.replaceChildren(...look.problems.map(problem));
    const rates = look.members.map((member) => member.rate).filter((rate) => rate !== null);
    this.#figures.replaceChildren(
      figure('Revision', count(look.revision)),
      figure('Keys', look.keys === null ? '–' : count(look.keys)),
      figure('Calls per second', rates.length ? count(rates.reduce((a, b) => a + b)) : '–'),
      figure('Database', size(Math.max(0, ...look.members.map((member) => member.size)))),
    );
    this.#drawMembers(look);
  }

  #drawMembers(look) {
    const tops = MEASURES.map(([measure]) => Math.max(LEAST,
      ...this.#looks.flatMap((old) => old.members.map((member) => member[measure] ?? 0))));
    // Older versions of etcd do not have this metric.
    const known = MEASURES.map(([measure]) => measure !== 'request'
      || this.#looks.some((old) => old.members.some((member) => member[measure] !== null)));
    const span = spanOf(this.#looks[0].at, look.at);
    const minutes = Math.round(span / 60_000);
    this.#span.textContent = `Last ${minutes === 1 ? 'minute' : `${minutes} minutes`}`;
    const ids = look.members.map((member) => member.id || member.endpoint);
    for (const [id, row] of this.#rows) {
      if (ids.includes(id)) continue;
      row.element.remove();
      this.#rows.delete(id);
    }
    look.members.forEach((member, index) => {
      const id = ids[index];
      if (!this.#rows.has(id)) this.#rows.set(id, new MemberRow());
      const row = this.#rows.get(id);
      if (this.#members.children[index] !== row.element) {
        this.#members.insertBefore(row.element, this.#members.children[index] ?? null);
      }
      const past = this.#looks.map((old) => [old.at, old.members.find((other) => (other.id || other.endpoint) === id)]);
      row.draw(member, past.filter(([, found]) => found), look.at, span, tops, known);
    });
  }
}

class MemberRow {
  #name = el('h3');
  #role = el('p', { className: 'role' });
  #where = el('p', { className: 'where' });
  #charts = MEASURES.map(([, label, explanation]) => new Chart(label, explanation));
  #reason = el('p', { className: 'reason' });
  #measures = el('div', { className: 'measures' });
  #bar = bar();
  #size = el('span', { className: 'value' });
  #progress = el('p', { className: 'progress' });

  constructor() {
    const disk = el('div', { className: 'disk' },
      el('p', { className: 'label' }, el('span', {}, 'Database'), this.#size), this.#bar.element, this.#progress);
    this.disk = disk;
    this.element = el('li', { className: 'member' },
      el('div', { className: 'who' }, this.#name, this.#role, this.#where), this.#measures, disk);
  }

  draw(member, past, now, span, tops, known) {
    this.element.dataset.state = member.state;
    this.#name.textContent = member.name || member.endpoint || member.id;
    this.#role.textContent = ROLES[member.state];
    this.#where.textContent = [member.endpoint.replace(/^https?:\/\//, ''), member.version].filter(Boolean).join(' · ');
    const isUp = serves(member);
    this.disk.hidden = !isUp;
    if (!isUp) {
      const reason = member.state === 'waiting' ? member.repair ?? member.autopilot.waits_for : member.reason;
      this.#measures.replaceChildren(el('p', { className: 'reason' }, reason ?? 'It has no client URL yet.'));
      return;
    }
    this.#charts.forEach((chart, index) => {
      const [measure] = MEASURES[index];
      const points = past.map(([at, old]) => [at, old[measure]]).filter(([, value]) => typeof value === 'number');
      chart.draw(points, now, span, tops[index]);
      chart.element.hidden = !known[index] || (member.no_metrics !== null && measure !== 'read');
    });
    this.#reason.hidden = member.no_metrics === null;
    this.#reason.textContent = `Its metrics cannot be read from here: ${member.no_metrics}.`;
    if (!this.#reason.isConnected) this.#measures.replaceChildren(this.#reason, ...this.#charts.map((chart) => chart.element));
    const used = member.quota ? member.size / member.quota : 0;
    this.#bar.fill(used);
    this.#bar.element.classList.toggle('full', used > 0.8);
    this.#bar.element.hidden = !member.quota;
    this.#size.textContent = member.quota ? `${size(member.size)} of ${size(member.quota)}` : size(member.size);
    this.#progress.textContent = [
      member.behind > IN_STEP ? `${plural(member.behind, 'entry', 'entries')} behind` : 'Up to date',
      member.on_disk !== null && `${size(member.on_disk)} on disk`,
      member.scrubbed !== null && `scrubbed ${seconds(Math.max(0, Math.round(now / 1000 - member.scrubbed)))} ago`,
    ].filter(Boolean).join(' · ');
  }
}

const figure = (name, value) => el('div', {}, el('dt', {}, name), el('dd', {}, value));

/** Groups members with the same problem. */
function merge(problems) {
  const groups = Map.groupBy(problems, ({ problem: text, fix }) => `${text}\n${fix}`);
  return [...groups.values()].map((group) => {
    const names = group.map(({ subject }) => subject);
    const last = names.pop();
    return { ...group[0], subject: names.length ? `Each of ${names.join(', ')} and ${last}` : last.replace(/^the /, 'The ') };
  });
}

function problem({ severity, subject, problem: text, fix }) {
  return el('li', { className: severity },
    el('p', {}, el('strong', {}, subject), ` ${text}`),
    el('p', { className: fix.startsWith('etcdctl') ? 'fix command' : 'fix' }, fix));
}
