const inboxCalls: readonly RegExp[] = [
  /\bisFirstDelivery\([^'"`;]*,\s*(['"`])([^'"`$]+)\1\s*[,)]/g,
  /\bwithInbox(?:<[^]*?>)?\(\s*\{[^]*?\bconsumer:\s*(['"`])([^'"`]+)\1/g,
  /(?<!->)\bskipDuplicates(?:<[^]*?>)?\(\s*(['"`])([^'"`]+)\1/g,
  /->handleOnce\([^'";]*,\s*(['"])([^'"$\\]+)\1\s*,/g,
  /->skipDuplicates\(\s*(['"])([^'"$\\]+)\1\s*,/g,
];

/** Returns the consumer names that code passes to the inbox as string literals. */
export function findConsumers(code: string): readonly string[] {
  return inboxCalls.flatMap((call) => [...code.matchAll(call)].flatMap((match) => match[2] ?? []));
}
