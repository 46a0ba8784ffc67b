// The script that the demo gives to `outboxify crash`: it places one order with the service on PORT.
const body = JSON.stringify({ customerEmail: 'test@shop.example', lines: [{ sku: 'TEAPOT', quantity: 1, unitPriceCents: 5100 }] });
const response = await fetch(`http://127.0.0.1:${process.env.PORT}/orders`, { method: 'POST', headers: { 'content-type': 'application/json' }, body });
if (!response.ok) throw new Error(`POST /orders answered ${response.status}: ${await response.text()}`);
