import { randomBytes } from 'crypto';

/** Returns a random UUID. Node has `crypto.randomUUID` only from 14.17 on. */
export function randomUUID(): string {
  const hex = randomBytes(16).toString('hex');
  return hex.replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12})$/, '$1-$2-4$3-8$4-$5');
}
