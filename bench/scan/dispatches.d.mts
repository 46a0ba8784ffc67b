interface Place {
  readonly file: string;
  readonly line: number;
}

interface Dispatch extends Place {
  readonly lastLine: number;
}

interface Lists {
  readonly findings: readonly { readonly publish: Place & { readonly path: readonly Place[] } }[];
  readonly safe: readonly Place[];
  readonly unresolved: readonly Place[];
}

export function findDispatches(file: string, source: string): Dispatch[];
export function listsAt(scan: Lists, call: Dispatch): string[];
