/**
 * The transactions' part of a vacuum. The cells of a prepared transaction stay in its slot of the
 * status table (ledger.ts) after its decision, so a vacuum must erase them there too.
 */
import type { VacuumHolder } from '../../base/model/index.ts';
import type { Ledger } from './ledger.ts';
import type { Registry } from './registry.ts';

/**
 * Erases the cells in the status table's free slots, and returns the undecided transactions. Those
 * of other tables count too: a slot in use may have the rest of an earlier, larger transaction.
 */
export async function eraseDecided(ledger: Ledger, registry: Registry): Promise<VacuumHolder[]> {
  const undecided = listUndecided(registry);
  await registry.withFreeSlots(async (slots) => {
    for (const slot of slots) await ledger.erasePieces(slot);
  });
  return undecided;
}

/** Returns the undecided transactions as holders. */
export function listUndecided(registry: Registry): VacuumHolder[] {
  return [...registry.all()].map(({ state, facts }): VacuumHolder => ({
    kind: 'transaction',
    name: facts.label,
    detail: `is ${state} and may hold cells: commit it or roll it back, then vacuum again`,
  }));
}
