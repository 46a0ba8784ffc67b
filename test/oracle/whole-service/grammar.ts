// Draws a service whose handlers call each other and share publishers. Each write and each message has a label.
const QUEUES = ['mail', 'search', 'files'];
const HANDLERS = 4;

export function createRandom(seed) {
  let state = Math.imul(seed + 1, 2654435761);
  return (choices) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return choices[Math.floor((state / 2 ** 32) * choices.length)];
  };
}

const SENDS = {
  direct: (queue, job) => `await ${queue}.add('job', ${job});`,
  shared: (queue, job) => `await publishers.${queue}Job(${job});`,
  logged: (queue, job) => `await publishers.${queue}JobOrLog(${job});`,
  unawaited: (queue, job) => `${queue}.add('job', ${job}).catch((error) => console.error(error));`,
  lookUp: (queue, job) => `await publishers.${queue}JobAfterRead(${job});`,
  started: (queue, job) => `publishers.${queue}JobOrLog(${job});`,
  optional: (queue, job) => `if (run !== '') {\n      await ${queue}.add('job', ${job});\n    }`,
  readsId: (queue, job) => `seen.push((await ${queue}.add('job', ${job})).id);`,
  caught: (queue, job) =>
    `try {\n      await ${queue}.add('job', ${job});\n    } catch (error) {\n      return ['not sent'];\n    }`,
};
const READ = "seen.push((await db('items').where({ run })).length);";
/** Unlike a list of the written table, this does not have to follow the commit. */
const READ_OWN_ROW = "seen.push((await db('items').where({ run }).first()) !== undefined);";

/** Each handler adds a send to that of its helper, so the one write has to wait for all of them. */
const CHAIN = ['write send', 'call send', 'call read send', 'call send'];

function drawBody(pick, name, helpers, isChain) {
  let count = 0;
  const label = () => `{ run, label: path + '/${name}.${(count += 1)}' }`;
  const write = () => `await db('items').insert(${label()});`;
  const sends = [...(isChain ? [] : Object.keys(SENDS)), 'direct', 'shared', 'shared'];
  const send = () => SENDS[pick(sends)](pick(QUEUES), label());
  const helper = () => (isChain ? helpers.at(-1) : pick(helpers));
  const call = () => `seen.push(...(await ${helper()}.handle(run, path + '/${name}')));`;
  const plainCall = () => `await ${helper()}.handle(run, path + '/${name}');`;
  const steps = {
    write,
    send,
    call: () => pick([call, plainCall, plainCall])(),
    read: () => (isChain ? READ_OWN_ROW : READ),
    transaction: () => `await db.transaction(async (trx) => {\n      await trx('items').insert(${label()});\n    });`,
    fetch: () => "await fetch('http://partner.invalid/' + run);",
    guarded: () => `try {\n      ${plainCall()}\n    } catch (error) {\n      return ['helper failed'];\n    }`,
    undone: () =>
      `try {\n      ${plainCall()}\n      ${send()}\n    } catch (error) {\n      await db('items').where({ run }).delete();\n      throw error;\n    }`,
  };
  if (isChain) return CHAIN[helpers.length].split(' ').map((step) => steps[step]());
  const alone = ['write send', 'write send send', 'transaction send', 'write read send', 'write write send'];
  const calling = ['call send', 'call send', 'call read send', 'write call send', 'call send send', 'call write send'];
  const rare = ['guarded send', 'undone', 'call fetch send', 'write send call send'];
  const shape = pick(helpers.length === 0 ? alone : [...calling, ...calling, ...rare, alone[0]]);
  return [pick(['', '', 'read', 'fetch']), ...shape.split(' '), pick(['', '', 'read', 'fetch'])]
    .filter((step) => step !== '')
    .map((step) => steps[step]());
}

function renderPublishers(queue) {
  return `export async function ${queue}Job(job: object) {
  await ${queue}.add('job', job);
}

export async function ${queue}JobOrLog(job: object) {
  try {
    await ${queue}.add('job', job);
  } catch (error) {
    console.error(error);
  }
}

export async function ${queue}JobAfterRead(job: object) {
  const rows = await db('items').where({ run: '' });
  await ${queue}.add('job', { ...job, count: rows.length });
}
`;
}

export const isChain = (seed) => seed % 10 === 0;

/** A handler calls only those before it. Some are Nest services, which can get the decorator. */
export function drawService(seed) {
  const pick = createRandom(seed);
  const names = Array.from({ length: HANDLERS }, (_, at) => `desk${at}`);
  const head = `import { db } from './db';\nimport { ${QUEUES.join(', ')} } from './queues';\n`;
  const files = {
    'tsconfig.json':
      '{ "compilerOptions": { "experimentalDecorators": true, "target": "es2022", "module": "commonjs" } }',
    'src/db.ts':
      "import knex from 'knex';\nexport const db = knex({ client: 'pg', connection: process.env.DATABASE_URL, pool: { max: 60 } });\n",
    'src/queues.ts': `import { Queue } from 'bullmq';\nconst connection = { url: process.env.REDIS_URL };\n${QUEUES.map(
      (queue) => `export const ${queue} = new Queue('${queue}', { connection, prefix: process.env.PREFIX });\n`,
    ).join('')}`,
    'src/publishers.ts': [head, ...QUEUES.map(renderPublishers)].join('\n'),
  };
  for (const [at, name] of names.entries()) {
    const helpers = names.slice(0, at);
    files[`src/${name}.ts`] = `import { Injectable } from '@nestjs/common';
${head}import * as publishers from './publishers';
${helpers.map((helper) => `import { ${helper} } from './${helper}';\n`).join('')}
${pick(['@Injectable()\n', ''])}export class Desk${at} {
  async handle(run: string, path: string): Promise<unknown[]> {
    const seen: unknown[] = [];
    ${drawBody(pick, name, helpers, isChain(seed)).join('\n    ')}
    return seen;
  }
}

export const ${name} = new Desk${at}();
`;
  }
  return { names, files };
}
