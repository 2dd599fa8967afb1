/**
 * The objects that show which cluster writes to a lineage. All times are the store's. lineages.md has the rules.
 *
 * @module
 */
import { putEmpty } from './objects.ts'
import { collect } from './reading.ts'
import type { ArchiveStore, StoreCallOptions } from './stores/store.ts'

export const renewEveryMs = 10_000
/** A lease that has not been renewed for this long has expired. */
export const leaseMs = 45_000

/** Takes the place of a holder in the record that a lease was released. */
const released = 'released'
const clockKey = 'clock'

export interface Lease {
  /** The holder's place. */
  readonly holder: string
  /** It is 0 if the store has no clock. */
  readonly renewedAt: number
}

export function leaseKeyOf(lineage: string, holder: string): string {
  return `${lineage}/leases/${holder}`
}

/** Returns the lineage's leases, expired or not, and the last time at which any was renewed or released. */
export async function readLeases(
  store: ArchiveStore,
  lineage: string,
  options: StoreCallOptions,
): Promise<{ readonly leases: readonly Lease[]; readonly lastUsedAt: number }> {
  const folder = leaseKeyOf(lineage, '')
  const objects = await collect(store.list(folder, options))
  const records = objects.map(({ key, modifiedAt = 0 }) => ({
    holder: key.slice(folder.length),
    renewedAt: modifiedAt,
  }))

  const lastUsedAt = Math.max(0, ...records.map(({ renewedAt }) => renewedAt))
  return { leases: records.filter(({ holder }) => holder !== released), lastUsedAt }
}

/** Returns the leases that have not expired. Unless there are none at all, that takes a write to the store. */
export async function unexpired(
  store: ArchiveStore,
  leases: readonly Lease[],
  options: StoreCallOptions,
): Promise<Lease[]> {
  if (leases.length === 0) return []

  await touchClock(store, options)
  const [clock] = await collect(store.list(clockKey, options))
  const now = clock?.modifiedAt ?? Infinity
  return leases.filter(({ renewedAt }) => now - renewedAt < leaseMs)
}

/** Writes the object whose time tells the store's clock. */
export async function touchClock(store: ArchiveStore, options: StoreCallOptions): Promise<void> {
  await putEmpty(store, clockKey, options)
}

/** Takes or renews the lease, and then deletes those of the earlier holders. */
export async function putLease(
  store: ArchiveStore,
  lineage: string,
  holder: string,
  earlier: readonly Lease[],
  options: StoreCallOptions,
): Promise<void> {
  await putEmpty(store, leaseKeyOf(lineage, holder), options)
  for (const lease of earlier)
    if (lease.holder !== holder) await store.delete(leaseKeyOf(lineage, lease.holder), options)
}

/** The record of the release remains, so that a copy still sees that the holder has outlived its start. */
export async function releaseLease(
  store: ArchiveStore,
  lineage: string,
  holder: string,
  options: StoreCallOptions,
): Promise<void> {
  // A successor may have taken the lease over, or the lineage may have been deleted.
  const { leases } = await readLeases(store, lineage, options)
  if (!leases.some((lease) => lease.holder === holder)) return

  await putEmpty(store, leaseKeyOf(lineage, released), options)
  await store.delete(leaseKeyOf(lineage, holder), options)
}

/** Returns one of these lineages that a cluster is using, or has used within the time of a lease. */
export async function findLeased(
  store: ArchiveStore,
  lineages: readonly string[],
  options: StoreCallOptions,
): Promise<string | undefined> {
  for (const lineage of lineages) {
    const { leases } = await readLeases(store, lineage, options)
    if ((await unexpired(store, leases, options)).length > 0) return lineage
  }
  return undefined
}
