/**
 * The log holds SQL, from which another version of SQLite may compute other results. This module decides whether that
 * may be why a replay has failed, and says which version to use.
 *
 * @module
 */
import { readSnapshotHeader } from '../reading.ts'
import type { ArchiveStore, StoreCallOptions } from '../stores/store.ts'
import { Unreachable, type Plan } from './plan.ts'

/** The objects are intact, but the cluster may have computed their entries with another library than this process has. */
export class NeedsOtherLibrary extends Unreachable {}

/** Returns the advice for a failed replay, or undefined if the cluster is known to have had only `ownLibrary`. */
export async function libraryAdvice(
  store: ArchiveStore,
  { base, following }: Plan,
  ownLibrary: string | undefined,
  options: StoreCallOptions,
): Promise<string | undefined> {
  if (ownLibrary === undefined) return undefined

  const { libraries: atBase } = await readSnapshotHeader(store, base.key, options)
  if (atBase === undefined)
    return (
      `This process has ${ownLibrary}, and Synod 0.3.0 did not record the cluster's version. If the cluster ran ` +
      'another version of Node.js at that time, restore with that one'
    )

  // A snapshot follows each change of a library, so the last entries before it may be from the new library.
  const followingHeader = following && (await readSnapshotHeader(store, following.key, options))
  const candidates = [...atBase, ...(followingHeader?.libraries ?? [])]
  const others = candidates.filter(({ library }) => library !== ownLibrary)
  if (others.length === 0) return undefined

  const names = new Set(others.map(({ library, runtime }) => `${runtime}, which has ${library}`))
  return `This process has ${ownLibrary}. To replay that entry, use ${[...names].join(', or ')}`
}
