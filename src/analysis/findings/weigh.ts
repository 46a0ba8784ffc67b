import { isForOutbox, type Finding, type Subscriber } from '../../core/finding.js';
import { lowerIfNotKept, type Project } from '../stakes/not-kept.js';
import { listSetStates, stuckWorkIn, type Worker } from '../stakes/stuck.js';
import { sweepsIn } from '../stakes/sweeps.js';
import { withTitles } from '../stakes/titles.js';
import type { EntryWalk, FindingGroups } from './findings.js';
import { listenersOf, runListener } from './subscribers.js';

interface Input extends Project, Pick<FindingGroups, 'listEffects'> {
  readonly entries: readonly EntryWalk[];
  readonly subscribers: readonly Subscriber[];
}

/** Returns a function that adds to a finding what a reader needs to weigh it: its titles, and what the loss of its message costs. */
export function weighFindings(input: Input): (finding: Finding) => Finding {
  const { state, entries, subscribers, listEffects } = input;
  if (!state.isJavaScript) return (finding) => finding;
  const listWorkers = (): readonly Worker[] =>
    listenersOf(state)
      .filter(({ bus }) => !state.catalog.isInProcess(bus))
      .map((each) => ({
        ...each,
        file: each.value.file,
        line: each.fact.line,
        run: () => runListener(state, each)?.nodes ?? [],
      }));
  const [findStuck, findSweep] = [stuckWorkIn(state, listWorkers), sweepsIn(input, entries, subscribers)];
  return (found) => {
    const { writes, publishes } = listEffects(found);
    const finding = lowerIfNotKept(withTitles(found, state.program, subscribers), publishes, input);
    if (finding.warning !== undefined || !isForOutbox(finding)) return finding;
    const states = listSetStates(state, finding, writes);
    const stake = findSweep(finding, states) ?? findStuck(finding.publish, states);
    return stake === undefined ? finding : { ...finding, stake };
  };
}
