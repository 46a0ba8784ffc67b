/** Draws a handler with a publisher that does more than send, so that only its stored call closes the gap. */
import { createRandom } from '../grammar.js';

const work = {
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
  return { ...drawn, reaction, name: `lend${seed}`, publisher: `tell${seed}` };
}

export function renderProgram({ name, publisher, obstacle, more, reaction, isFanOut, isMethod, use }) {
  const add = (job) => `await queue.add(${job}, { id, note, extra, due: due.getTime(), keys: Object.keys(rest) });`;
  const send = isFanOut ? `for (const who of ['owner', 'guest']) ${add('who')}` : add("'lent'");
  const before = [...more, obstacle].map((each) => work[each]).join('\n');
  const tail = `${publisher}(id, note = 'none', due, rest) {\nlet extra;\n${reactions[reaction](before, send)}\nreturn true;\n}`;
  const exported = isMethod ? 'teller' : publisher;
  const call = (note) =>
    `await ${isMethod ? 'teller.' : ''}${publisher}(id, ${note}, new Date(7), { z: undefined, a: 1 })`;
  const uses = {
    once: `${call('undefined')};\n  return 'done';`,
    twice: `${call('undefined')};\n  ${call('null')};\n  return 'done';`,
    read: `const isTold = ${call('undefined')};\n  return { isTold };`,
  };
  return {
    [`src/${publisher}.js`]: `const { db } = require('./db');
const { queue } = require('./queue');
${isMethod ? `class Teller {\nasync ${tail}\n}\nconst teller = new Teller();` : `async function ${tail}`}
module.exports = { ${exported} };
`,
    [`src/${name}.js`]: `const { db } = require('./db');
const { ${exported} } = require('./${publisher}');

async function ${name}(id) {
  await db('loans').insert({ id });
  ${uses[use]}
}

module.exports = { ${name} };
`,
  };
}
