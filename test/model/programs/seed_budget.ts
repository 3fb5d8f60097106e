/** Gives a seeded suite a fixed time on any machine: `CELLAR_BUDGET_SECONDS` ends it early. */

/** Returns whether another seed begins. The first one always does. */
export function hasSeedLeft(ran: number, wanted: number): boolean {
  const budget = Number(process.env['CELLAR_BUDGET_SECONDS'] ?? Infinity);
  return ran < wanted && (ran === 0 || process.uptime() < budget);
}
