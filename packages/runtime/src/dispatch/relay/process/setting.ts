/**
 * An environment variable that the relay needs. An example with a protocol stands for an address. The value may hold a
 * password, and is never part of a message.
 */
export function setting(name: string, example: string): string {
  const value = process.env[name];
  const isAddress = !example.includes('://') || /^[a-z][a-z\d+.-]*:\/\/./i.test(value ?? '');
  if (value && isAddress) return value;
  throw new Error(
    `The outbox relay does not start: ${name} is ${value ? 'no URL' : 'not set'}; '${example}' is the form that is expected.`,
  );
}
