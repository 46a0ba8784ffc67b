// Finds the RabbitMQ that a client is configured for.
import { propertyOf } from '../../common/reflection.js';
import type { BrokerServer } from '../../message/delivery.js';
import { toServer } from '../shared/same-server.js';
import { amqpServerAt } from './address.js';

/** For a plain channel, a ChannelWrapper or golevelup's AmqpConnection. */
export function amqpServerOf(client: unknown): BrokerServer | undefined {
  const uri = propertyOf(propertyOf(client, 'configuration') ?? propertyOf(client, 'config'), 'uri');
  if (uri !== undefined) return amqpServerAt(uri);
  const manager = propertyOf(client, '_connectionManager');
  if (manager === undefined) return serverOfSocket(propertyOf(propertyOf(client, 'connection'), 'stream'));
  // A `findServers` of the service's own resolves its servers, which then come and go.
  const isConfigured = String(propertyOf(manager, '_findServers')).includes('resolve(urls)');
  return isConfigured ? amqpServerAt(propertyOf(manager, '_urls')) : undefined;
}

/** A plain connection keeps neither its URL nor its virtual host. A socket has a host's name unless it was given an IP address. */
function serverOfSocket(socket: unknown): BrokerServer | undefined {
  const name = propertyOf(socket, '_host') ?? propertyOf(propertyOf(socket, '_parent'), '_host');
  const port = propertyOf(socket, 'remotePort');
  return port === undefined ? undefined : toServer({ host: name ?? propertyOf(socket, 'remoteAddress'), port }, 5672);
}

interface SocketChannel {
  subscribe(onMessage: (message: { readonly socket: NodeJS.EventEmitter }) => void): void;
}

/** A closed socket tells its peer only if it was asked before, and a connection may be lost before its first publish. */
function rememberPeers(): void {
  const builtIns = process as { getBuiltinModule?(name: string): unknown };
  const diagnostics = builtIns.getBuiltinModule?.('diagnostics_channel') as
    { channel(name: string): SocketChannel } | undefined;
  const channel = diagnostics?.channel('net.client.socket');
  // Jest loads this file for each test file, with other globals but the same channel.
  const mark = Symbol.for('outboxify.peers.v1');
  if (channel === undefined || mark in channel) return;
  channel.subscribe(({ socket }) => socket.once('connect', () => propertyOf(socket, 'remotePort')));
  Reflect.set(channel, mark, true);
}

rememberPeers();
