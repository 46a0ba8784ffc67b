import { settings } from '../../common/settings.js';

/** The names of tables and columns for a statement. They are read on use, so the settings may be loaded after this file. */
export class SqlNames {
  private readonly quote: '"' | '`';

  constructor(quote: '"' | '`') {
    this.quote = quote;
  }

  get outbox(): string {
    return this.qualify(settings.outbox);
  }

  get inbox(): string {
    return this.qualify(settings.inbox);
  }

  get aggregateType(): string {
    return settings.columns.aggregateType;
  }

  get aggregateId(): string {
    return settings.columns.aggregateId;
  }

  get messageType(): string {
    return settings.columns.messageType;
  }

  private qualify(table: string): string {
    const { quote } = this;
    const parts = settings.schema === '' ? [table] : [settings.schema, table];
    return parts.map((part) => quote + part.split(quote).join(quote + quote) + quote).join('.');
  }
}

/** Returns a part of a statement if the outbox has the column `traceparent`. */
export function ifTraced(sql: string): string {
  return settings.traceparent ? sql : '';
}
