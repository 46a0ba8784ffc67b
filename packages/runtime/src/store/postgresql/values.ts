// A pool may have type parsers of its own, which return numbers and booleans as text.

export function isTrue(value: unknown): boolean {
  return value === true || value === 't';
}

export function withNumbers<Row extends object>(rows: readonly Row[], ...columns: readonly (keyof Row)[]): Row[] {
  return rows.map((row) =>
    columns.reduce((copy, name) => Object.assign(copy, { [name]: Number(row[name]) }), { ...row }),
  );
}
