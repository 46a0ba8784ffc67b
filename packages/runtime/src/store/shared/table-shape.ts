/** False only for an outbox that was created without the column `delivery`. */
export const hasDelivery: boolean = true;
