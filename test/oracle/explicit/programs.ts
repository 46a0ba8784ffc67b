import { createRandom } from '../grammar.js';

const kinds = ['plain', 'plain', 'synchronous', 'stored-call', 'long-call', 'invalid', 'rejected', 'outage'];
const endings = ['commit', 'commit', 'commit', 'throw', 'caught', 'retry', 'retry-without-store'];

/** Returns handlers that write one item and publish some messages. They run at the same time. */
export function drawPrograms(seed: number, count = 8) {
  const random = createRandom(seed);
  const pick = (list) => list[Math.floor(random() * list.length)];
  return Array.from({ length: count }, (_, at) => {
    const drawn = Array.from({ length: pick([0, 1, 1, 1, 2, 3]) }, () => pick(kinds));
    // A stored call has a destination of its own, so it would overtake a message that waits for the broker.
    const messages = drawn.map((kind, index) => (drawn.slice(0, index).includes('outage') ? 'plain' : kind));
    const [rollsBack, withdraw] = [random() < 0.5, random() < 0.3];
    return { id: `s${seed}p${at}`, form: pick(['new', 'own']), ending: pick(endings), messages, rollsBack, withdraw };
  });
}

const gaps = [['work'], ['work', 'work'], ['throw'], ['work', 'throw'], ['return'], ['work', 'return']];

/** Returns such handlers with steps between the commit and `send`. Some use their event again, or run in a caller's transaction. */
export function drawProgramsWithWork(seed: number, count = 12) {
  const random = createRandom(seed + 1);
  const pick = (list) => list[Math.floor(random() * list.length)];
  return drawPrograms(seed, count).map((drawn, at) => {
    const program = { ...drawn, between: gaps[(seed + at) % gaps.length] };
    const extra = pick(['none', 'none', 'again', 'caller']);
    // A message that waits for the broker would be overtaken by later work.
    if (extra === 'again' && !program.messages.includes('outage'))
      return { ...program, again: { ending: 'commit', messages: ['plain', 'stored-call'], between: pick(gaps) } };
    const isLeftEarly = program.between.at(-1) !== 'work';
    return extra === 'caller' && isLeftEarly ? { ...program, ending: 'commit', isInCaller: true } : program;
  });
}

export function plainProgram(id: string, more = {}) {
  return { id, form: 'new', ending: 'commit', messages: ['plain'], rollsBack: false, withdraw: false, ...more };
}

/** The one difference that the promise allows: recovery takes over a stored message whose broker is down. */
export function withoutOutage(given) {
  return given.withdraw
    ? given
    : { ...given, messages: given.messages.map((kind) => (kind === 'outage' ? 'plain' : kind)) };
}

/** On MySQL, only a row can tell that the code's own transaction was rolled back. Without one, `send` throws the publisher's error. */
export function isUndecidable({ form, ending, messages, rollsBack }, engine) {
  const hasNoRow = messages.length > 0 && messages.every((kind) => kind === 'invalid');
  const goesOn = ending === 'caught' || ending === 'retry-without-store';
  return /mysql|mariadb/.test(engine) && form === 'own' && goesOn && hasNoRow && !rollsBack;
}
