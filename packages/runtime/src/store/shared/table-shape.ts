/**
 * Tells the relay's queries whether to select the column `delivery`. The table of release 0.1 lacks it, and for such a
 * table outboxify writes this file with `false`.
 */
export const hasDelivery: boolean = true;
