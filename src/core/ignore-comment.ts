/** Whether a line, or the one above it, has the comment `// outboxify-ignore <rule>: <reason>`. */
export function hasIgnoreComment(text: string | null, line: number, rule: string): boolean {
  const lines = (text ?? '').split('\n').slice(Math.max(0, line - 2), line);
  return lines.some((each) => /(?:\/\/|\/\*|--)\s*outboxify-ignore\s+([\w-]+):\s*\S/.exec(each)?.[1] === rule);
}
