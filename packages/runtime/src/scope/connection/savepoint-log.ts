/** Logs a transaction's events and savepoints, so that a scope can tell which events a rollback undoes. */
export class SavepointLog<Entry> {
  readonly entries: Entry[] = [];
  private readonly savepoints: { readonly name: string; readonly length: number }[] = [];

  get hasSavepoints(): boolean {
    return this.savepoints.length > 0;
  }

  setSavepoint(name: string): void {
    this.savepoints.push({ name, length: this.entries.length });
  }

  /** Removes and returns the entries since a savepoint. One that is not known is older than the log. */
  rollBack(name?: string): readonly Entry[] {
    const at = this.savepoints.map((each) => each.name).lastIndexOf(name ?? '');
    const length = this.savepoints[at]?.length ?? 0;
    this.savepoints.length = at + 1;
    return this.entries.splice(length);
  }
}
