// Sees requests come in, and keeps connections on this machine.
'use strict';
const net = require('net');
const os = require('os');
const { patch } = require('../patch.cjs');
const { die, maskIds, readPlan, report } = require('./report.cjs');
const { beginUnit, bindToUnit, endUnit, runAs } = require('./units.cjs');

function watchServers() {
  patch(net.Server.prototype, 'emit', function (proceed, event, request, response) {
    // A Unix socket is often that of a loader, such as tsx, and tells nothing of the service.
    if (event === 'listening' && typeof this.address() === 'object') report({ type: 'listen' });
    if (event !== 'request' || typeof Object(request).url !== 'string') return proceed();
    const work = beginUnit('request', `${request.method} ${maskIds(request.url.split('?')[0])}`);
    response.once('close', () => endUnit(work));
    return runAs(work, () => {
      // A body parser goes on from the request's events.
      request.emit = bindToUnit(request.emit);
      return proceed();
    });
  });
}

function isLocal(address) {
  const plain = address.replace(/^::ffff:/i, '');
  const own = Object.values(os.networkInterfaces()).flat();
  return /^(?:127\.[\d.]+|0\.0\.0\.0|::1?)$/.test(plain) || own.some((each) => each.address === plain);
}

/** A web call is often telemetry, without which the service goes on. Any other connection ends the test. */
function refuse(socket, host, port) {
  const isWeb = [80, 443].includes(Number(port));
  report({ type: 'remote', host, isWeb });
  if (!isWeb) die();
  socket.destroy(new Error(`'outboxify crash' has blocked the connection to '${host}'.`));
  return socket;
}

function watchSockets() {
  patch(net.Socket.prototype, 'connect', function (proceed, ...args) {
    const [first, second] = Array.isArray(args[0]) ? args[0] : args;
    const given = typeof first === 'object' ? first : { port: first, host: typeof second === 'string' ? second : '' };
    const host = String(given.host || 'localhost').toLowerCase();
    if (!given.path && !readPlan().hosts.includes(host)) {
      if (net.isIP(host) !== 0 && !isLocal(host)) return refuse(this, host, given.port);
      // Node emits this for each address of a name, before it connects.
      this.on('lookup', (error, address) => {
        if (error || !isLocal(address)) refuse(this, host, given.port);
      });
    }
    this.once('connect', () => report({ type: 'connect' }));
    // A connection outlives the request that happens to open it.
    return runAs(undefined, proceed);
  });
}

/** @type {() => void} */
function watchNetwork() {
  watchServers();
  watchSockets();
}

module.exports = { watchNetwork };
