// Turns trials into the table of counts, and into the differences between two builds.
import { diffLines } from 'diff';
import { isProtected, predictStatus, quoteReasons } from './judge.mjs';

/** @typedef {import('./trial.mjs').Trial} Trial */

const isMade = ({ status }) => status === 'made';
/** Such a scope only wraps a helper that has one, and the handler's own write commits without the event. */
const addsNothing = ({ notes = [] }) => notes.some((text) => text.includes('protects nothing more'));
const countHandlers = (test) => (trial) => trial.handlers.filter(test).length;
const COLUMNS = {
  Handlers: ({ handlers }) => handlers.length,
  Rewritten: countHandlers(isMade),
  Protected: countHandlers((row) => isProtected(row.protection) && !addsNothing(row)),
  Explicit: countHandlers((row) => isProtected(row.protection) && row.commit?.isExplicit === true),
  Conditional: countHandlers(({ protection }) => protection === 'conditional'),
  Gap: countHandlers(({ protection }) => protection === 'gap'),
  'Better alone': countHandlers(({ alone }) => alone !== undefined),
  Independent: countHandlers(({ commit }) => commit?.isIndependent),
  Subscribers: ({ inboxes }) => inboxes.length,
  Inboxes: ({ inboxes }) => inboxes.filter((row) => isMade(row) && !row.isOnlyMarked).length,
};

/** @type {(tried: { service: { repository: string, platform: string }, trial: Trial }[]) => string} */
export function renderCounts(tried) {
  const toLine = (cells) => `| ${cells.join(' | ')} |\n`;
  const sum = (group) =>
    Object.values(COLUMNS).map((count) => group.reduce((total, { trial }) => total + count(trial), 0));
  const groups = [...new Set(tried.map(({ service }) => service.platform))].map((platform) => ({
    platform,
    group: tried.filter(({ service }) => service.platform === platform),
  }));
  const lines = groups.flatMap(({ platform, group }) => {
    const total = [`${platform}, ${group.length} in all`, ...sum(group)].map((cell) => `**${cell}**`);
    return [...group.map((each) => toLine([each.service.repository, ...sum([each])])), toLine(total)];
  });
  const names = Object.keys(COLUMNS);
  const head = `${toLine(['Service', ...names])}|---|${'--:|'.repeat(names.length)}\n`;
  return [head, ...lines, '\n', ...groups.map(renderCoverage), renderCommits(tried)].join('');
}

/** Counts the services of a platform by their share of protected handlers. One without a handler has no share. */
function renderCoverage({ platform, group }) {
  const shares = group
    .filter(({ trial }) => COLUMNS.Handlers(trial) > 0)
    .map(({ trial }) => COLUMNS.Protected(trial) / COLUMNS.Handlers(trial));
  const none = shares.filter((share) => share === 0).length;
  const half = shares.filter((share) => share >= 0.5).length;
  return `- ${platform} services with a handler: ${shares.length}. None is protected in ${none}, and at least half in ${half}\n`;
}

function renderCommits(tried) {
  const commits = tried.flatMap(({ trial }) => trial.handlers.flatMap(({ commit }) => commit ?? []));
  if (commits.length === 0) return '';
  const independent = commits.filter(({ isIndependent }) => isIndependent).length;
  const ofNest = commits.filter(({ isNestMethod }) => isNestMethod);
  return `- Independent branches: ${independent} of ${commits.length} (${Math.floor((100 * independent) / commits.length)}%)
- Median words of a handler's commit message: ${findMedian(commits.map(({ words }) => words))}
- Median changed lines of a Nest method's commit: ${findMedian(ofNest.map(({ lines }) => lines))} (of ${ofNest.length})
`;
}

/** Of two in the middle, returns the higher. */
const findMedian = (numbers) => numbers.toSorted((a, b) => a - b)[numbers.length >> 1] ?? 'none';

/** @type {(trial: Trial) => number} */
export const sumCpu = ({ timings }) => timings.reduce((total, { cpu }) => total + cpu, 0);

/** Lists what a trial has found and said, one line each. The steps after the scan count only if both builds got through them. */
function listFacts(trial, isMigrated) {
  const rows = isMigrated ? [...trial.handlers, ...trial.inboxes] : [];
  const nameOf = ({ id, handler }) => `${handler.name} (${id})`;
  const sentencesOf = (name, { reasons = [], questions = [], notes = [] }) =>
    [...reasons.map((reason) => quoteReasons([reason])), ...questions.map(({ text }) => text), ...notes].map(
      (text) => `${name}: ${text}`,
    );
  const placeOf = ({ file, line }) => `${file}:${line}`;
  return {
    findings: [
      ...trial.findings.map(
        (each) =>
          `${nameOf(each)}: ${each.kind}, ${each.confidence}, ${each.publish.destination} at ${placeOf(each.publish)}, writes at ${each.writes.map(placeOf).join(', ')}`,
      ),
      ...trial.subscribers.map((each) => `subscriber ${each.name} at ${placeOf(each)}: ${each.destination}`),
    ],
    verdicts: [
      ...trial.findings.map(
        (each) =>
          `scan of ${nameOf(each)}: ${predictStatus(each).replace('made', 'ready')} ${each.rewrite.protection ?? ''}`,
      ),
      ...rows.map(({ name, status, protection = '' }) => `${name}: ${status} ${protection}`),
    ],
    sentences: [
      ...trial.findings.flatMap(({ handler, rewrite }) => sentencesOf(handler.name, rewrite)),
      ...rows.flatMap((row) => sentencesOf(row.name, row)),
      ...(isMigrated ? trial.sentences : []),
    ],
  };
}

function diffPatches(before, after) {
  const withoutPlaces = (patch = '') => patch.replace(/^@@.*\n/gm, '');
  return Object.keys({ ...before, ...after }).flatMap((file) => {
    const lines = diffLines(withoutPlaces(before[file]), withoutPlaces(after[file]))
      .filter(({ added, removed }) => added || removed)
      .flatMap(({ added, value }) =>
        value
          .trimEnd()
          .split('\n')
          .map((line) => `${added ? '+' : '-'} ${line}`),
      );
    return lines.length === 0 ? [] : [file, ...lines];
  });
}

/** Returns the lines that say what has changed from `before` to `after`. @type {(before: Trial, after: Trial) => string[]} */
export function renderDifferences(earlier, later) {
  const [before, after] = [earlier, later].map(withoutStamps);
  const isMigrated = before.patches !== undefined && after.patches !== undefined;
  const [old, now] = [before, after].map((trial) => listFacts(trial, isMigrated));
  const listMissing = (sign, lines, others) =>
    [...new Set(lines)].filter((line) => !others.includes(line)).map((line) => `${sign} ${line}`);
  const sections = {
    ...Object.fromEntries(
      Object.keys(now).map((name) => [
        name,
        [...listMissing('-', old[name], now[name]), ...listMissing('+', now[name], old[name])],
      ]),
    ),
    patches: isMigrated ? diffPatches(before.patches, after.patches) : [],
    'faults of the other build': before.faults.map(({ kind, text }) => `${kind}: ${text}`),
  };
  const lines = Object.entries(sections).flatMap(([name, own]) =>
    own.length === 0 ? [] : [`${name}:`, ...own.map((line) => `  ${line}`)],
  );
  const [[oldScan], [scan]] = [before.timings, after.timings];
  if (oldScan !== undefined && scan !== undefined)
    lines.push(
      `CPU time of the scan: ${renderRatio(oldScan.cpu, scan.cpu)}; memory: ${oldScan.megabytes} to ${scan.megabytes} MB`,
    );
  if (isMigrated) lines.push(`CPU time of all commands: ${renderRatio(sumCpu(before), sumCpu(after))}`);
  return lines;
}

/** The hash of a commit and the time in a migration's name differ in every run. */
function withoutStamps(trial) {
  const stamp = /(?<=Committed )[\da-f]+|(?<!\d)\d{13,14}(?!\d)|\d{8}T\d{6}/g;
  return JSON.parse(JSON.stringify(trial), (_, value) =>
    typeof value === 'string' ? value.replace(stamp, '…') : value,
  );
}

/** @type {(before: number, after: number) => string} */
export const renderRatio = (before, after) =>
  `${before.toFixed(1)} to ${after.toFixed(1)} s (${(after / before).toFixed(2)})`;
