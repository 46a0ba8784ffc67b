/** Tells from a file's text that it need not be parsed. In doubt, the answer is yes. */

/** Whether a file may run `new` on a class with this short name: by that name, by an alias, or as `self`. */
export function mayCreate(text: string, short: string): boolean {
  const [comment, name] = ['[/#]', `${short}(?!\\w)`];
  return new RegExp(
    `\\bnew\\b\\s*(?:${comment}|self\\b|static\\b|[^(;]*${name})|${name}\\s*(?:as\\b|${comment})`,
    'i',
  ).test(text);
}

/** Uses of a class that run none of its code: a plain import, a full double, a service from the container, a variable's type. */
const PASSIVE =
  /^use [\w\\]+;|(?:->|::)(?:createMock|createStub|get)\([\w\\]+::class\)|\b(?:private|protected) [\w\\|&?]+ \$/gm;

/** Whether a test may build or extend a class with this short name. */
export function mayBuildInTest(text: string, short: string): boolean {
  return (
    /beConstructedWith|\bnew\s*[$(]/.test(text) ||
    new RegExp(`(?<![\\w$]|->)${short}(?!\\w)`, 'i').test(
      text.replace(PASSIVE, (use) => (use.endsWith('$') ? '$' : ' ')),
    )
  );
}
