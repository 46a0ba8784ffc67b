import type { MailSettings } from '../../ir/symfony-settings.js';
import { entriesOf, toList, valueAt, type ConfigDocument } from './config-value.js';
import type { Parameters } from './parameters.js';

/** Reads `framework.mailer` and `framework.notifier`. */
export function readMail(documents: readonly ConfigDocument[], parameters: Parameters): MailSettings {
  const buses = new Map<string, string | false>();
  for (const { content } of documents)
    for (const library of ['mailer', 'notifier']) {
      const written = parameters.value(valueAt(content, 'framework', library, 'message_bus'));
      if (written === undefined) continue;
      const bus = written === false ? false : parameters.text(written);
      if (bus === null) buses.delete(library);
      else buses.set(library, bus);
    }
  const policy = new Map(
    documents.flatMap(({ content }) => entriesOf(valueAt(content, 'framework', 'notifier', 'channel_policy'))),
  );
  const channels = [...policy.values()].flatMap((list) => toList(list).flatMap((each) => parameters.text(each) ?? []));
  return { buses, channels: [...new Set(channels)] };
}
