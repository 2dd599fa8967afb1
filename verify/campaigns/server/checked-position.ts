import { violation } from './trial.ts'
import type { Trial } from './trial.ts'
import type { Write } from './write-history.ts'

/** The keys that the resumed watches follow. */
export const watchedPrefix = 'resumed/'

const deliversEachChange = 'a watch delivers each change once, in order'
const failsOnlyIfCompacted = 'a watch fails as Compacted only if its changes are gone'

/** What the resumed watches share. */
export interface WatchContext {
  readonly trial: Trial
  /** The highest revision at which a compaction has been requested. */
  compactedMax: number
}

/** How far a watch has come. Each advance is compared with the simulation's record of what the members have applied. */
export class CheckedPosition {
  /** The first revision that no response has covered. */
  nextRevision: number
  private readonly context: WatchContext
  /** Names the watch in a violation. */
  private readonly name: () => string

  constructor(context: WatchContext, firstRevision: number, name: () => string) {
    this.context = context
    this.nextRevision = firstRevision
    this.name = name
  }

  get description(): string {
    return `${this.name()}, which needs revision ${this.nextRevision},`
  }

  /** Checks a response that covers all revisions up to `through`. Without writes, it is a progress notification. */
  advance(writes: readonly Write[], through: number): void {
    const { trial } = this.context
    trial.markInForce(deliversEachChange)

    // etcd's clients would next resume after this revision, and get the later ones twice.
    if (through < this.nextRevision - 1)
      throw violation(deliversEachChange, `${this.description} was taken back to revision ${through}`)

    const expected: Write[] = []
    for (let revision = this.nextRevision; revision <= through; revision++) {
      for (const { key, checksum } of trial.world.site.history.changesAt(revision))
        if (key.startsWith(watchedPrefix)) expected.push({ revision, key, checksum })
    }

    const received = writesText(writes)
    const applied = writesText(expected)
    if (received !== applied)
      throw violation(deliversEachChange, `${this.description} received [${received}], and not [${applied}]`)

    this.nextRevision = through + 1
  }

  /** Checks the claim that the history now begins at the revision `oldest`, and continues there. */
  skipCompacted(oldest: number): void {
    const { trial, compactedMax } = this.context
    trial.markInForce(failsOnlyIfCompacted)

    // A snapshot may lack the deletions of the compacted revision itself, and a watch must then start after it.
    const isJustified = this.nextRevision < oldest && oldest <= compactedMax + 1
    if (!isJustified)
      throw violation(failsOnlyIfCompacted, `${this.description} was told that the history begins at ${oldest}`)

    trial.count('resumed watches that missed a compaction')
    this.nextRevision = oldest
  }
}

function writesText(writes: readonly Write[]): string {
  return writes.map(({ revision, key, checksum }) => `${revision}: ${key} ${checksum ?? 'deleted'}`).join(', ')
}
