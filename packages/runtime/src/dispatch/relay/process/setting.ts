/**
 * Returns a required environment variable. Throws if it is not set, or if `example` is a URL and the value is not. The
 * error never includes the value, which may contain a password.
 */
export function setting(name: string, example: string): string {
  const value = process.env[name];
  const isAddress = !example.includes('://') || /^[a-z][a-z\d+.-]*:\/\/./i.test(value ?? '');
  if (value && isAddress) return value;
  throw new Error(
    `The outbox relay does not start: ${name} is ${value ? 'no URL' : 'not set'}; '${example}' is the form that is expected.`,
  );
}
