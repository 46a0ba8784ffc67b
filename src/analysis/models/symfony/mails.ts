/** Symfony's Mailer and Notifier dispatch each mail or notice on a Messenger bus. If it is routed to a transport, the call is a publish. */
import { MAILER, NOTIFIER } from '../../../core/finding.js';
import { SEND_EMAIL_MESSAGE } from '../../../ir/php.js';
import { alternatives, external, UNKNOWN, type ExternalValue, type Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { ancestorsByName } from '../php/classes.js';
import { phpArrayElements } from '../php/functions.js';
import { settingsOf } from './application.js';
import { libraryTypeOf, libraryValue, type MailSender } from './library-types.js';
import { sendForLibrary } from './messenger.js';
import { callGetter, messageClassesOf, type MessageClass } from './routing.js';

const NOTIFIER_NAMESPACE = 'Symfony\\Component\\Notifier\\';

/** The message that each channel of the Notifier dispatches. The channel `browser` has none. */
const MESSAGES: ReadonlyMap<string, string> = new Map([
  ['email', SEND_EMAIL_MESSAGE],
  ['chat', `${NOTIFIER_NAMESPACE}Message\\ChatMessage`],
  ['sms', `${NOTIFIER_NAMESPACE}Message\\SmsMessage`],
  ['push', `${NOTIFIER_NAMESPACE}Message\\PushMessage`],
  ['desktop', `${NOTIFIER_NAMESPACE}Message\\DesktopMessage`],
]);

export const MAIL_METHODS: readonly string[] = ['send', 'sendConfirmationEmailMessage', 'sendResettingEmailMessage'];

/** Evaluates a call on a mailer, notifier, chatter or texter. */
export function sendMail(state: InterpreterState, frame: Frame, sender: MailSender, call: Call): Value | null {
  if (!MAIL_METHODS.includes(call.method ?? '')) return null;
  const library = sender === 'mailer' ? MAILER : NOTIFIER;
  const { messenger, mail } = settingsOf(state, frame.file);
  const bus = mail.buses.get(library) ?? messenger.defaultBus;
  // `message_bus: false` in the configuration: the library sends directly.
  if (bus === false) return UNKNOWN;
  const names = new Set(channelsOf(state, frame, sender, call).flatMap((channel) => MESSAGES.get(channel) ?? []));
  const classes = [...names].map((name) => toMessageClass(state, frame.file, name));
  sendForLibrary(state, frame, { library, bus, classes }, call);
  return UNKNOWN;
}

function toMessageClass(state: InterpreterState, file: string, name: string): MessageClass {
  const types = name === SEND_EMAIL_MESSAGE ? [name] : [name, `${NOTIFIER_NAMESPACE}Message\\MessageInterface`];
  const ancestors = new Map(types.flatMap((type) => [...ancestorsByName(state, file, type)]));
  return { name, value: external(name, name), ancestors, isGuess: false };
}

/** Returns the channels that a call may use, such as `chat` for `chat/slack`. A notifier falls back to its policy, then to all channels. */
function channelsOf(state: InterpreterState, frame: Frame, sender: MailSender, call: Call): readonly string[] {
  if (sender === 'mailer') return ['email'];
  const classes = messageClassesOf(state, frame.file, call.args[0] ?? UNKNOWN);
  if (sender !== 'notifier') {
    const matching = [...MESSAGES].filter(([, message]) => classes.some(({ name }) => name === message));
    return matching.length > 0 ? matching.map(([channel]) => channel) : [sender === 'chatter' ? 'chat' : 'sms'];
  }
  const named = classes.flatMap((each) => channelsOfNotification(state, frame, each, call));
  const { channels: byPolicy } = settingsOf(state, frame.file).mail;
  const channels = [named, byPolicy].find((each) => each.length > 0) ?? [...MESSAGES.keys()];
  return channels.map((channel) => channel.replace(/\/.*/, ''));
}

/** Returns the channels that a notification lists, or else those for which its class builds a message. */
function channelsOfNotification(
  state: InterpreterState,
  frame: Frame,
  { value, ancestors }: MessageClass,
  call: Call,
): readonly string[] {
  const list =
    value.kind === 'external' ? value.extra?.get('channels') : callGetter(state, frame, value, ['getChannels', call]);
  const listed = phpArrayElements([list ?? UNKNOWN]).flatMap(alternatives);
  if (listed.length > 0 && listed.every((each) => each.kind === 'string')) return listed.map((each) => each.value);
  return [...ancestors.keys()].flatMap(
    (name) => /^Symfony\\.*\\(Email|Chat|Sms|Push|Desktop)NotificationInterface$/.exec(name)?.[1]?.toLowerCase() ?? [],
  );
}

/** Evaluates `new Notification($subject, $channels)`. */
export function constructNotification(className: string, args: readonly Value[]): Value | null {
  return libraryTypeOf(className) === 'notification' ? withChannels(args.find(({ kind }) => kind === 'array')) : null;
}

/** Evaluates a method of a `Notification`. Setters return the notification; getters are not modelled and give null. */
export function callNotification(receiver: ExternalValue, { method, args }: Call): Value | null {
  if (method === 'channels') return withChannels(args[0]);
  return method?.startsWith('get') === true ? null : receiver;
}

function withChannels(channels: Value = UNKNOWN): Value {
  return libraryValue('notification', { extra: new Map([['channels', channels]]) });
}
