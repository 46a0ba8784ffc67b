// The command that the demo gives to `outboxify prove`: it starts the orders service and places three orders.
import { createShop } from './shop.mjs';

const shop = createShop({ app: process.cwd(), urlOf: () => process.env.DATABASE_URL, brokerUrl: process.env.BROKER_URL });
try {
  await shop.startService('orders');
  for (const cents of [100, 200, 300]) {
    if ((await shop.placeOrder('test@shop.example', cents)) === null) throw new Error(`the service gave no answer:\n${shop.outputOf()}`);
  }
} finally {
  await shop.stopAll();
}
