// How PHP's names and syntax appear in the facts.

/** Names of calls that stand for PHP's own syntax in the facts. No PHP function can have them. */
export const SYNTAX = {
  /** `$list[] = $item` and `$list[$key] = $item`: the list, the item, and the key if there is one. */
  append: '(append)',
  /** The whole condition of an `if` or `?:`: a variable and a class name. */
  instanceOf: '(instanceof)',
  /** The last `$x` of `$x instanceof A ? … : $x`: the variable and the class that it is not. */
  except: '(except)',
  /** The whole condition: the kernel's environment is `test`. */
  isTestEnvironment: '(is test environment)',
  /** The `$class` of `$class::create()`, which is an object or the name of a class. */
  namedClass: '(named class)',
  /** The literal `null`, as an operator without operands. */
  null: '(null)',
  /** `throw` as an expression, and `exit`. */
  throw: '(throw)',
  /** An assignment to a property of the argument. */
  setProperty: '(set property)',
} as const;

/** Returns the name under which a function is declared and imported. PHP ignores its case, and we its namespace. */
export function functionName(written: string): string {
  return `${written.slice(written.lastIndexOf('\\') + 1).toLowerCase()}()`;
}

/** `App\Message\OrderPlaced` → `OrderPlaced`. */
export function shortName(name: string): string {
  return name.slice(name.lastIndexOf('\\') + 1);
}

/** The message in which Symfony's Mailer dispatches a mail. */
export const SEND_EMAIL_MESSAGE = 'Symfony\\Component\\Mailer\\Messenger\\SendEmailMessage';

/** A message of this interface brings its own stamps, which may name its transport. */
export const DEFAULT_STAMPS_PROVIDER = 'Symfony\\Component\\Messenger\\Message\\DefaultStampsProviderInterface';

/** Whether this method of the generated outbox returns a scope of one write. Earlier releases wrote `quiet`. */
export function opensOneWriteScope(method: string | null): boolean {
  return method === 'scope' || method === 'quiet';
}
