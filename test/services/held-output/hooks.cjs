// `node hooks.cjs <bundle of the folder output>` tries the hooks without a database, and prints what it saw as JSON.
const { AsyncLocalStorage } = require('async_hooks');
const { createHash } = require('crypto');
const { once } = require('events');
const tls = require('tls');
const { connect, listen, tlsClient, tlsServer, transports } = require('./transports.cjs');

const { Hold, installHooks } = require(process.argv[2]);

const ignore = () => undefined;
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const handlers = new AsyncLocalStorage();

function beginHold() {
  const findWriter = () => (handlers.getStore() === hold ? 'own' : 'other');
  const hold = new Hold({ findWriter, onOutput: ignore, onSlow: ignore, onExit: ignore }, []);
  return hold;
}

/** Returns what the peer had heard before the hold's end, and afterwards. */
async function tryTransport(open, ending) {
  const heard = [];
  let onHeard;
  const hearing = new Promise((resolve) => (onHeard = resolve));
  const send = await open((text) => onHeard(heard.push(text)));
  const hold = beginHold();
  handlers.run(hold, send);
  await pause(60);
  const before = heard.slice();
  hold[ending]();
  await (ending === 'end' ? Promise.race([hearing, pause(20000)]) : pause(60));
  hold.end();
  return { before, after: heard };
}

/** Draws writes, corks, holds and an ending. The peer must get the same bytes, and none while its handler's hold is open. */
async function tryRandomWrites(seed) {
  let state = seed * 7919 + 1;
  const draw = (count) => Math.floor(((state = (state * 48271) % 2147483647) / 2147483647) * count);
  const open = new Map();
  let [sent, received, isEarly, onEnd] = ['', '', false];
  const ended = new Promise((resolve) => (onEnd = resolve));
  const onData = (chunk) => {
    received += chunk;
    isEarly = isEarly || Array.from(open.values()).some((limit) => received.length > limit);
  };
  const socket = await connect((peer) => peer.on('data', onData).on('close', onEnd));
  const write = () => {
    const text = `<${sent.length}>`.repeat(draw(4));
    sent += text;
    socket.write(draw(2) === 0 ? text : Buffer.from(text));
  };
  const pickHold = () => Array.from(open.keys())[draw(open.size)];
  const steps = [
    write,
    () => [socket.cork(), write(), write(), socket.uncork()],
    () => open.set(beginHold(), Infinity),
    (hold = pickHold()) => hold && [open.set(hold, Math.min(open.get(hold), sent.length)), handlers.run(hold, write)],
    (hold = pickHold()) => hold && [open.delete(hold), hold.end()],
  ];
  for (let count = 0; count < 30; count += 1) {
    steps[draw(steps.length)]();
    if (draw(3) === 0) await new Promise((resolve) => setImmediate(resolve));
  }
  socket[draw(2) === 0 ? 'end' : 'destroy']();
  await pause(2);
  for (const hold of Array.from(open.keys())) [open.delete(hold), hold.end()].forEach(ignore);
  await ended;
  return received === sent && !isEarly ? [] : [{ seed, isEarly, sent, received }];
}

/** Sends 32 MB over TLS while holds overlap without a pause. Returns the most that the socket has buffered. */
async function tryUpload() {
  const [sent, received] = [createHash('md5'), createHash('md5')];
  const server = tls.createServer(tlsServer);
  const socket = tls.connect(await listen(server), '127.0.0.1', tlsClient);
  const [peer] = await once(server, 'secureConnection');
  const ended = once(
    peer.on('data', (chunk) => received.update(chunk)),
    'end',
  );
  const holds = [beginHold(), beginHold()];
  const timer = setInterval(() => [holds.push(beginHold()), holds.shift().end()], 1);
  let mostBuffered = 0;
  for (let count = 0; count < 256; count += 1) {
    const chunk = Buffer.alloc(2 ** 17, String(count));
    sent.update(chunk);
    const hasRoom = socket.write(chunk);
    mostBuffered = Math.max(mostBuffered, socket.writableLength);
    if (!hasRoom) await once(socket, 'drain');
  }
  socket.end();
  await ended;
  clearInterval(timer);
  holds.forEach((hold) => hold.end());
  return { isIntact: sent.digest('hex') === received.digest('hex'), mostBuffered };
}

/** The peer closes while the bytes wait. Returns whether the write has called back and the socket has closed. */
async function tryClosingPeer() {
  let onPeer;
  const accepted = new Promise((resolve) => (onPeer = resolve));
  const socket = (await connect(onPeer)).resume();
  const closed = new Promise((resolve) => socket.on('close', resolve));
  const peer = await accepted;
  const hold = beginHold();
  const written = new Promise((resolve) => handlers.run(hold, () => socket.write('saved', resolve)));
  peer.destroy();
  await once(socket, 'end');
  hold.end();
  await Promise.all([written, closed]);
  return true;
}

/** Node throws an uncaught error if a socket that counts as destroyed still reads. */
async function destroyBesideSendingPeer() {
  let onPeer;
  const accepted = new Promise((resolve) => (onPeer = resolve));
  const socket = (await connect(onPeer)).resume();
  const peer = await accepted;
  peer.write('more');
  const hold = beginHold();
  handlers.run(hold, () => [socket.write('bye'), socket.destroy()]);
  await pause(20);
  hold.end();
}

async function main() {
  const report = { isHooked: installHooks(), committed: {}, lost: {}, randomFaults: [] };
  for (const [name, open] of Object.entries(transports)) {
    report.committed[name] = await tryTransport(open, 'end');
    report.lost[name] = await tryTransport(open, 'lose');
  }
  await destroyBesideSendingPeer();
  for (let seed = 0; seed < 200; seed += 1) report.randomFaults.push(...(await tryRandomWrites(seed)));
  return { ...report, upload: await tryUpload(), survivesClosingPeer: await tryClosingPeer() };
}

main().then(
  (report) => process.stdout.write(JSON.stringify(report), () => process.exit()),
  (error) => [console.error(error), process.exit(1)],
);
