import { expect } from 'vitest';
import { query } from '../query.js';
import type { Server, SymfonyApp } from './symfony-app.js';

/** How many events `useEveryHandler` causes. */
export const EVENTS_PER_ROUND = 15;

/** Returns what the four subscribers of `fixtures/apps/hotel` have done, one string per row, sorted. */
export async function effectsIn(databaseUrl: string): Promise<string[]> {
  const rows = await query(
    databaseUrl,
    `SELECT 'guest ' || guest_id || ' ' || template AS effect FROM notification
     UNION ALL SELECT 'room ' || room_number || ' ' || chore FROM housekeeping_task
     UNION ALL SELECT 'invoice ' || invoice_id || ' ' || cents FROM ledger_entry
     UNION ALL SELECT 'booking ' || booking_id || ' ' || night || ' ' || rooms FROM occupancy_change`,
  );
  return rows.map((row) => (row as { effect: string }).effect).sort();
}

/** Runs every handler of the hotel, and returns the effects that have to follow. */
export async function useEveryHandler(app: SymfonyApp, server: Server, room: number): Promise<string[]> {
  const post = async (route: string, body?: object): Promise<string> => {
    const response = await server.post(route, body);
    expect([201, 204], `${route}: ${server.output()}`).toContain(response.status);
    return String((response.body as { id?: unknown } | null)?.id);
  };
  const guest = await post('/guests', { name: 'Zoë', email: 'zoe@example.com' });
  await post(`/guests/${guest}/email`, { email: 'zoe@example.org' });
  const book = (arrival: string): Promise<string> => post('/bookings', { guest: Number(guest), room, arrival });
  const [stay, cancelled, noShow] = [await book('2099-05-01'), await book('2099-06-01'), await book('2020-01-01')];
  await post(`/bookings/${cancelled}/cancellation`);
  await app.console('app:bookings:expire');
  await post(`/bookings/${stay}/check-in`);
  await post(`/bookings/${stay}/check-out`);
  await post(`/rooms/${room}/damage`, { description: 'a broken lamp' });
  await post(`/rooms/${room + 1}/closure`, { reason: 'painting' });
  const invoice = await post(`/bookings/${stay}/invoices`, { cents: 12_000 });
  await post(`/invoices/${invoice}/payments`, { cents: 5000 });
  await post(`/bookings/${stay}/review-request`);
  await post(`/bookings/${stay}/review`, { stars: 4 });
  return [
    ...['welcome', 'confirm_email', 'review_request', 'review_thanks'].map((template) => `guest ${guest} ${template}`),
    `booking ${stay} 2099-05-01 1`,
    ...[1, -1].flatMap((rooms) => [
      `booking ${cancelled} 2099-06-01 ${rooms}`,
      `booking ${noShow} 2020-01-01 ${rooms}`,
    ]),
    ...['turn_down', 'clean', 'inspect'].map((chore) => `room ${room} ${chore}`),
    `room ${room + 1} inspect`,
    ...[12_000, -5000].map((cents) => `invoice ${invoice} ${cents}`),
  ];
}
