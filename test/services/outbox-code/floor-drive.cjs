// Runs an old service for floor-kit.ts, on its own Node. It sees the database and the broker only as sockets.
const { Socket } = require('net');
const path = require('path');

const [entry, mode] = process.argv.slice(2);
const databasePort = Number(new URL(process.env.DATABASE_URL).port);
const labels = (prefix, count) => Array.from({ length: count }, (_, at) => `${prefix}${at}`);

/** Drops what a socket is to write, from the first chunk for which `isStopped` is true. */
function stopSockets(isStopped) {
  const { write } = Socket.prototype;
  const stopped = new WeakSet();
  Socket.prototype.write = function (chunk, ...rest) {
    if (this.remotePort !== undefined && !stopped.has(this) && isStopped(this, Buffer.from(chunk).toString('latin1')))
      stopped.add(this);
    return stopped.has(this) || write.call(this, chunk, ...rest);
  };
}

const modes = {
  async together({ addHive, addPlain }) {
    await Promise.all(labels('', 20).flatMap((at) => [addHive(`hive${at}`), addPlain(`plain${at}`)]));
    console.log('done');
  },
  /** The rows of three events never reach the database. */
  async held({ addHive, addPlain }) {
    stopSockets((_, text) => {
      const isRow = /insert (?:\/\*.*?\*\/ )?into \W?outbox|\$setOnInsert/i.test(text);
      if (isRow) console.log('held');
      return isRow;
    });
    const call = (at) => {
      addHive(`held${at}`).catch(console.error);
      return addPlain(`beside${at}`);
    };
    await Promise.all(labels('', 3).map(call));
    console.log('done');
  },
  async killed({ addHive }) {
    const isSend = ({ remotePort }, text) => remotePort !== databasePort && text.includes('unsent');
    stopSockets((socket, text) => isSend(socket, text) && process.kill(process.pid, 'SIGKILL'));
    await addHive('unsent');
  },
  consume: ({ consume }) => consume((label) => console.log(`got ${label}`)),
};

// TypeORM would look for its settings beside the linked packages.
process.env.APP_ROOT_PATH = process.cwd();
setInterval(() => undefined, 1000);
const service = require(path.resolve(entry));
Promise.resolve(service.start())
  .then(() => modes[mode](service))
  .catch((error) => {
    console.error(error);
    process.exit(1);
  });
