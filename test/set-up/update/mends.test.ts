import { expect, it } from 'vitest';
import { runOk } from '../../command-line.js';
import { copyProject, ninthPackageRelease, withoutTarball } from '../../release/fixture.js';
import { editFile, readText } from '../../files.js';

const file = 'src/orders.js';
const insert = "await pool.query('INSERT INTO orders (id) VALUES ($1)', [id]);";

it('lowers the stated protection of a scope of 0.9.0 that cannot keep it, and says why', async () => {
  const root = withoutTarball(copyProject({ release: ninthPackageRelease }));
  const bodies = {
    changesBody: `${insert}\n    res.json(body);\n    body.token = id;`,
    catchesWrite: `try { ${insert} } catch { return res.sendStatus(503); }`,
    callsUnknown: `${insert}\n    globalThis.plugin.poke(id);`,
  };
  const handlers = Object.entries(bodies).map(
    ([name, body]) => `module.exports.${name} = async function ${name}(id, res, body) {
  await dualPublish(ordersPlacedRoute, async () => {
    ${body}
    capture(amqpBus, channel).sendToQueue('orders.placed', Buffer.from(JSON.stringify({ id })));
  });
};\n`,
  );
  editFile(root, file, (text) => [text, ...handlers].join('\n'));

  const { reasons } = await runOk(root, ['update', '--write']);

  expect(reasons.filter(({ code }) => code === 'scope-mended').map(({ message }) => message)).toEqual(
    [
      /^'importOrder' .* commits before 'await fetch.* stays/,
      /^'takePayment' .* runs 'channel.ack.* stays/,
      /^'changesBody' .* commits before 'res.json.* protection gap/,
      /^'catchesWrite' .* holds no write.* protection gap/,
      /^'callsUnknown' .* protection conditional.*poke/,
    ].map((text) => expect.stringMatching(text)),
  );
  const { findings } = await runOk(root, ['scan']);
  expect(Object.fromEntries(findings.map(({ handler, rewrite }) => [handler.name, rewrite.protection]))).toEqual({
    placeOrder: 'all-writes',
    importOrder: 'conditional',
    takePayment: 'all-writes',
    changesBody: 'gap',
    catchesWrite: 'gap',
    callsUnknown: 'conditional',
  });
  editFile(root, 'package.json', (text) => text.replace('0.9.0', '0.10.0'));
  await runOk(root, ['check']);
  expect(await runOk(root, ['update'])).toMatchObject({ outcome: 'nothing-to-do' });
});

it('keeps a mend when outbox-only is undone, and takes it back with the scope', async () => {
  const root = withoutTarball(copyProject({ release: ninthPackageRelease }));
  const readHandler = (folder: string, name: string) =>
    /function takePayment[^]*?\n}/.exec(readText(folder, name))?.[0];
  await runOk(root, ['rewrite', 'takePayment', '--to', 'outbox-only', '--force', 'a test', '--write']);
  await runOk(root, ['update', '--write']);

  await runOk(root, ['rewrite', 'takePayment', '--undo', '--write']);
  expect(readHandler(root, file)).toMatch(/dualPublish[^]*afterCommit/);
  await runOk(root, ['rewrite', 'takePayment', '--undo', '--write']);

  expect(readHandler(root, file)).toBe(readHandler(ninthPackageRelease.folder, `originals/${file}`));
  expect(readText(root, file)).not.toContain('afterCommit');
});

it('names a scope that stores its message before the write', async () => {
  const root = withoutTarball(copyProject({ release: ninthPackageRelease }));
  editFile(root, file, (text) => text.replace(/( +await pool.query.*\n)(.*\n.*\n)/, '$2$1'));

  expect((await runOk(root, ['update'])).reasons).toContainEqual({
    code: 'unsafe-scope',
    message: expect.stringMatching(/^'placeOrder' .* before its write.*--undo/),
  });
});
