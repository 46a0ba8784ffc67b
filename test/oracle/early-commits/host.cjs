// Runs handlers one by one. Just before an event's row leaves for the database, it waits until the test has looked at
// what a kill would leave.
const { once } = require('node:events');
const http = require('node:http');
const net = require('node:net');

const port = Number(new URL(process.env.DATABASE_URL).port);
let awaited = null;
const { write } = net.Socket.prototype;
net.Socket.prototype.write = function (chunk, ...rest) {
  if (awaited !== null && this.remotePort === port && String(chunk).includes(`event-${awaited}`)) {
    this.cork();
    process.send(awaited);
    process.once('message', () => this.uncork());
    awaited = null;
  }
  return write.call(this, chunk, ...rest);
};

async function main() {
  const server = http.createServer((_, response) => setTimeout(() => response.end(), 50)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  process.env.SERVER_URL = `http://127.0.0.1:${server.address().port}`;
  await require('./src/db').start?.();
  for (const name of process.argv.slice(2)) {
    const handler = require(`./src/${name}`)[name];
    awaited = name;
    await handler(name);
  }
  process.exit();
}

void main();
