import { readdirSync } from 'node:fs'
import { join } from 'node:path'

import type { ServerProcess } from '../cluster.ts'
import type { Interval } from './growing-cluster.ts'

/** Snapshots have their index in their name, and one that Synod is writing ends in `-aside`. */
const snapshotName = /^(snapshot|increment)-|\.snap$/

type Watched = Pick<ServerProcess, 'directory'>

/** Detects when members write snapshots, by polling their directories. */
export class SnapshotWatch {
  private readonly members: readonly Watched[]
  /** For each member, its snapshot files at the last poll, and the number of snapshots that it has finished. */
  private readonly seen: string[]
  private readonly finished: number[]
  private polledAt = Date.now()
  /** The polling intervals in which a snapshot was in progress. */
  readonly intervals: Interval[] = []

  constructor(members: readonly Watched[]) {
    this.members = members
    this.seen = members.map(snapshotsOf)
    this.finished = members.map(() => 0)
  }

  poll(): void {
    const now = Date.now()
    const found = this.members.map(snapshotsOf)
    const busy = found.map((names, i) => names !== this.seen[i] || names.includes('-aside'))
    if (busy.includes(true)) this.intervals.push({ from: this.polledAt, to: now })

    for (const [i, names] of found.entries()) {
      if (names !== this.seen[i] && !names.includes('-aside')) this.finished[i] = (this.finished[i] ?? 0) + 1
      this.seen[i] = names
    }
    this.polledAt = now
  }

  /** Whether every member has finished a snapshot since polling began. */
  get allFinished(): boolean {
    return !this.finished.includes(0)
  }
}

function snapshotsOf({ directory }: Watched): string {
  const names = [directory, join(directory, 'member/snap')].flatMap((folder) => {
    try {
      return readdirSync(folder)
    } catch (error) {
      // Only etcd has the second folder.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
      return []
    }
  })
  return names
    .filter((name) => snapshotName.test(name))
    .toSorted()
    .join()
}
