// Compares what a rewritten service has done with what its original did.
import { isDeepStrictEqual } from 'node:util';

/** How many more of the errors that a play calls `rare` may occur by chance. */
const CHANCE = 6;

const show = (value) => JSON.stringify(value).slice(0, 300);
const tell = (what, list) => list.length > 0 && `${what} (${list.length}): ${show(list)}`;
const listRows = ({ items, parts }) => [...items, ...parts].map(({ id, amount = '' }) => `${id} ${amount}`);

/** Returns the members of `list` that `others` lacks, counting copies. */
function subtract(list, others) {
  const counts = new Map();
  for (const each of others) counts.set(each, (counts.get(each) ?? 0) + 1);
  return list.filter((each) => counts.set(each, (counts.get(each) ?? 0) - 1).get(each) < 0);
}

function compareObservations(before, after) {
  const split = ({ observed }) => (observed.rare ? observed : { observed, rare: [] });
  const [{ rare: usual, ...expected }, { rare, ...actual }] = [split(before), split(after)];
  return [
    !isDeepStrictEqual(expected, actual) && `${show(actual)} in place of ${show(expected)}`,
    rare.length > usual.length + CHANCE && tell(`has more than ${usual.length} errors`, rare),
    after.openTransactions > 0 && `leaves ${after.openTransactions} transactions open`,
  ];
}

function compareEffects(before, after) {
  const due = [...before.sent, ...after.killed];
  return [
    tell('loses rows', subtract(listRows(before), listRows(after))),
    tell('adds rows', subtract(listRows(after), listRows(before))),
    tell('loses messages', subtract(due, after.sent)),
    tell('adds messages', subtract(after.sent, due)),
  ];
}

function checkOutbox({ stack, isRace, mayLackRows, mayLeaveUnsent }, { patch, sent, items, outbox }) {
  const unsent = outbox.filter(({ status }) => status !== 'sent');
  const isPromised = /write/.test(patch.protection) && !mayLackRows;
  // A later update overwrites the id of an item's transaction.
  const showsTransactions = stack.engine === 'postgresql' && !isRace;
  const apart = showsTransactions ? outbox.filter(({ tx }) => !items.some((item) => item.tx === tx)) : [];
  const stores = `stores ${outbox.length} rows for ${sent.length} messages`;
  return [
    outbox.length > sent.length && stores,
    !mayLeaveUnsent && unsent.length > 0 && `leaves ${unsent.length} rows to recovery`,
    isPromised && outbox.length < sent.length && `states ${patch.protection}, and ${stores}`,
    isPromised && apart.length > 0 && `states ${patch.protection}, and commits ${apart.length} rows apart`,
  ];
}

/** Returns what the rewritten service does wrong. */
export function judge(scenario, before, after) {
  const effects = scenario.isRace ? [] : compareEffects(before, after);
  return [...compareObservations(before, after), ...effects, ...checkOutbox(scenario, after)].filter(Boolean);
}
