interface Place {
  readonly file: string;
  readonly line: number;
}

interface Label extends Place {
  readonly repository: string;
  readonly commit: string;
  readonly call: 'publish' | 'event';
  readonly label: 'lost' | 'phantom' | 'both' | 'negative' | 'ignore';
}

interface Finding {
  readonly publish: Place & { readonly transport: string; readonly path: readonly Place[] };
}

export function parseLabels(csv: string): Label[];
export function score(
  labels: readonly Label[],
  scan: { readonly findings: readonly Finding[] },
): { dualWrites: Label[]; missed: Label[]; findings: Finding[]; falseFindings: Finding[] };
