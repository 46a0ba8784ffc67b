/** Draws a handler with a publisher that does more than send, so that only its stored call closes the gap. */
import { createRandom } from '../grammar.js';

const work = {
  none: '',
  note: "await db('history').insert({ id });",
  connect: 'await queue.waitUntilReady();',
  lookUp: "extra = (await db('loans').where({ id }).count())[0].count;",
  fetch: 'extra = await (await fetch(`${process.env.SHOP_URL}/price/${id}`)).text();',
  replace: 'const earlier = await queue.getJob(`old-${id}`);\nif (earlier) await earlier.remove();',
};

const reactions = {
  passOn: (before, send) => `${before}\n${send}`,
  hide: (before, send) =>
    `try {\n${before}\n${send}\n} catch (error) {\nconsole.error(error.message);\nreturn false;\n}`,
  wrap: (before, send) => `${before}\ntry {\n${send}\n} catch {\nthrow new Error('not told');\n}`,
  retry: (before, send) =>
    `${before}\nfor (let attempt = 1; ; attempt += 1) {\ntry {\n${send}\nbreak;\n} catch (error) {\nif (attempt === 2) throw error;\n}\n}`,
  fallBack: (before, send) =>
    `${before}\ntry {\n${send}\n} catch {\nawait fetch(\`\${process.env.SHOP_URL}/mail/\${id}\`, { method: 'POST' });\n}`,
};

export function drawProgram(seed) {
  const random = createRandom(seed);
  const pick = (...choices) => choices[Math.floor(random() * choices.length)];
  const drawn = {
    obstacle: pick('fetch', 'replace'),
    more: ['connect', 'lookUp'].filter(() => pick(true, false)),
    isFanOut: pick(true, false),
    isMethod: pick(true, false),
    use: pick('once', 'once', 'twice', 'read'),
  };
  const reaction = Object.keys(reactions)[seed % 5];
  // Any five seeds in a row have each of these.
  const traits = { writes: seed % 3 !== 0, takesInstance: seed % 2 === 0, ...(seed % 4 === 2 && { use: 'unawaited' }) };
  return { ...drawn, ...traits, reaction, name: `lend${seed}`, publisher: `tell${seed}` };
}

/** Without an obstacle, the send itself is stored. */
export function drawPlainProgram(seed) {
  const plain = { obstacle: 'none', more: [], writes: false, isFanOut: false, reaction: 'passOn', use: 'once' };
  return { ...drawProgram(seed), ...plain, name: `lendPlain${seed}`, publisher: `tellPlain${seed}` };
}

export function renderProgram({
  name,
  publisher,
  obstacle,
  more,
  reaction,
  isFanOut,
  isMethod,
  use,
  writes,
  takesInstance,
}) {
  const add = (job) => `await queue.add(${job}, { id, note, extra, due: due.getTime(), keys: Object.keys(rest) });`;
  const send = isFanOut ? `for (const who of ['owner', 'guest']) ${add('who')}` : add("'lent'");
  const before = [...(writes ? ['note'] : []), ...more, obstacle].map((each) => work[each]).join('\n');
  const tail = `${publisher}(id, note = 'none', due, rest) {\nlet extra;\n${reactions[reaction](before, send)}\nreturn true;\n}`;
  const exported = isMethod ? 'teller' : publisher;
  // The patch names the first class. The runtime has to find the second among the exports.
  const due = takesInstance ? 'new Due(toDay(7))' : 'new Date(7)';
  const start = (note) => `${isMethod ? 'teller.' : ''}${publisher}(id, ${note}, ${due}, { z: undefined, a: 1 })`;
  const call = (note) => `await ${start(note)}`;
  const uses = {
    once: `${call('undefined')};\n  return 'done';`,
    twice: `${call('undefined')};\n  ${call('null')};\n  return 'done';`,
    unawaited: `${start('undefined')}.catch(console.debug).finally(() => console.info(id));\n  return 'started';`,
    read: `const isTold = ${call('undefined')};\n  return { isTold };`,
  };
  return {
    'src/day.js': `class Day {
  constructor(at) { this.at = new Date(at); }
  toMs() { return this.at.getTime(); }
}
module.exports = { Day, toDay: (at) => new Day(at) };
`,
    [`src/${publisher}.js`]: `const { db } = require('./db');
const { queue } = require('./queue');
${isMethod ? `class Teller {\nasync ${tail}\n}\nconst teller = new Teller();` : `async function ${tail}`}
module.exports = { ${exported} };
`,
    [`src/${name}.js`]: `const { db } = require('./db');
const { ${exported} } = require('./${publisher}');
const { toDay } = require('./day');

class Due {
  constructor(day) { this.day = day; }
  getTime() { return '${name} ' + this.day.toMs(); }
}

async function ${name}(id) {
  await db('loans').insert({ id });
  ${uses[use]}
}

module.exports = { ${name} };
`,
  };
}
