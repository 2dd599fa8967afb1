import type { Inode } from './virtual-file.ts'

/** A change to a directory. `link` gives a new file its name. */
type NameChange =
  | { readonly type: 'link'; readonly name: string; readonly inode: Inode }
  | { readonly type: 'rename'; readonly from: string; readonly to: string }
  | { readonly type: 'remove'; readonly name: string }

/**
 * The names of the files on a `VirtualDisk`. A process sees each change at once, but a power failure can undo the
 * change until it has been synced.
 */
export class VirtualDirectory {
  /** The directory as the process sees it. */
  private currentNames = new Map<string, Inode>()
  /** The directory as it is sure to survive a power failure. */
  private syncedNames = new Map<string, Inode>()
  /** The changes that lead from `syncedNames` to `currentNames`, oldest first. */
  private unsyncedChanges: NameChange[] = []

  /** The files that the process sees, by name. */
  get files(): ReadonlyMap<string, Inode> {
    return this.currentNames
  }

  get unsyncedCount(): number {
    return this.unsyncedChanges.length
  }

  change(change: NameChange): void {
    this.unsyncedChanges.push(change)
    applyChange(this.currentNames, change)
  }

  /** Makes the oldest `count` unsynced changes durable. */
  sync(count: number): void {
    for (const change of this.unsyncedChanges.splice(0, count)) applyChange(this.syncedNames, change)
  }

  /** Undoes all unsynced changes. */
  loseUnsynced(): void {
    this.unsyncedChanges = []
    this.currentNames = new Map(this.syncedNames)
  }

  /** Durably replaces the whole directory. */
  replace(files: ReadonlyMap<string, Inode>): void {
    this.syncedNames = new Map(files)
    this.loseUnsynced()
  }
}

function applyChange(names: Map<string, Inode>, change: NameChange): void {
  if (change.type === 'link') names.set(change.name, change.inode)
  else if (change.type === 'remove') names.delete(change.name)
  else {
    const inode = names.get(change.from)
    names.delete(change.from)
    if (inode !== undefined) names.set(change.to, inode)
  }
}
