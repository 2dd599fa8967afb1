/**
 * A snapshot's header records the libraries that the members had. README.md says what the uploader does with them.
 *
 * @module
 */
import { membersOf } from '../../core/index.ts'
import { libraryInUseOn, type LibraryInUse } from '../upgrade/libraries.ts'
import { DamagedObject } from './envelope.ts'
import type { ArchiveParts } from './parts.ts'
import { readSnapshotHeader } from './reading.ts'

/** Returns each library that a member has now, once. The list is empty if the machine has no library. */
export function currentLibraries({ member, machine, host }: ArchiveParts): LibraryInUse[] {
  const { library } = machine.state.code.machine
  if (library === undefined) return []

  // This member may not have published its own library yet.
  const byName = new Map([[library, { library, runtime: host.runtime }]])
  const { committedMembership } = member.status
  const peers = membersOf(committedMembership).filter((id) => id !== member.self)
  for (const peer of peers) {
    const inUse = libraryInUseOn(committedMembership, peer)
    if (inUse !== undefined) byName.set(inUse.library, inUse)
  }
  return [...byName.values()]
}

/** Returns the libraries that a stored snapshot records. A damaged one records none, and so is replaced. */
export async function recordedLibraries(
  { store, machine }: ArchiveParts,
  key: string | undefined,
  signal: AbortSignal,
): Promise<readonly LibraryInUse[]> {
  if (key === undefined || machine.state.code.machine.library === undefined) return []

  try {
    const header = await readSnapshotHeader(store, key, { signal })
    return header.libraries ?? []
  } catch (error) {
    if (error instanceof DamagedObject) return []
    throw error
  }
}

/** Ignores the runtimes, because a new one that brings the same library replays the log alike. */
export function areSameLibraries(a: readonly LibraryInUse[], b: readonly LibraryInUse[]): boolean {
  const names = new Set(a.map(({ library }) => library))
  return a.length === b.length && b.every(({ library }) => names.has(library))
}
