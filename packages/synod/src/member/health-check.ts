import type { Index } from '../core/index.ts'
import type { DiskManager } from './disk/disk-manager.ts'
import type { MemberCore } from './member-core.ts'
import type { Reads } from './reads.ts'

type Core = Pick<MemberCore, 'ports' | 'state' | 'status'>

type Disk = Pick<DiskManager<unknown>, 'space' | 'isSyncing'> & { readonly journal: { readonly durable: number } }
type Probes = Pick<Reads<never>, 'probe' | 'confirmations'>

/** A condition must hold at this many consecutive checks, so that a short pause is not reported. */
const checksMax = 3

/** Counts the consecutive checks at which a member waited for something that did not advance. */
class Wait {
  private position: number | undefined
  private checks = 0

  /** `position` is undefined if the member is not waiting. */
  check(position: number | undefined): void {
    this.checks = position !== undefined && position === this.position ? this.checks + 1 : 0
    this.position = position
  }

  isStuckAt(position: number | undefined): boolean {
    return this.checks >= checksMax && position === this.position
  }
}

/** A follower may be this many checks behind its leader, or more if it is catching up. */
const checksBehindMax = 6

/** Compares a follower's position with its leader's at the recent checks. */
class Lag {
  private samples: { readonly applied: Index; readonly committed: Index }[] = []

  check(applied: Index, committed: Index): void {
    this.samples = [...this.samples.slice(-checksBehindMax), { applied, committed }]
  }

  reset(): void {
    this.samples = []
  }

  /** Whether it still lacks entries that were committed at the oldest check, and has lost ground since then. */
  isGrowingAt(applied: Index, committed: Index): boolean {
    const oldest = this.samples.at(-1 - checksBehindMax)
    return oldest !== undefined && applied < oldest.committed && committed - applied > oldest.committed - oldest.applied
  }
}

/**
 * Detects that a member cannot apply new entries although it may know a leader. Heartbeats prove nothing: they also
 * arrive if its disk is full or hangs, or if its own messages are lost. It therefore regularly asks the leader for a
 * read index, which writes nothing. A slow member counts as healthy unless it falls further and further behind.
 */
export class HealthCheck {
  private readonly core: Core
  private readonly disk: Disk
  private readonly reads: Probes
  private readonly sync = new Wait()
  private readonly leader = new Wait()
  private readonly entries = new Wait()
  private readonly lag = new Lag()
  private reported: string | undefined

  constructor(core: Core, disk: Disk, reads: Probes) {
    this.core = core
    this.disk = disk
    this.reads = reads
  }

  /** Why this member cannot apply new entries. It is undefined again as soon as the cause is gone. */
  get problem(): string | undefined {
    if (!this.disk.space.hasSpaceHere) return 'the disk is full, or too many files are open'
    if (this.sync.isStuckAt(this.waitsAfterSync)) return 'the disk does not respond'
    if (this.leader.isStuckAt(this.waitsAfterResponse)) return 'the other members do not respond to this member'
    const { state } = this.core
    if (
      this.entries.isStuckAt(this.waitsAfterEntry) ||
      this.lag.isGrowingAt(state.applied, this.reads.confirmations.index)
    )
      return 'this member is behind the leader and not catching up'
    return undefined
  }

  /** Called once per election timeout. */
  check(): void {
    this.sync.check(this.waitsAfterSync)
    const { state, status } = this.core
    // An election does not restart this count: only a response shows that this member's messages arrive.
    if (status.leader !== undefined) this.leader.check(this.waitsAfterResponse)
    this.entries.check(this.waitsAfterEntry)
    if (status.leading || state.stage.type === 'inEntry') this.lag.reset()
    else this.lag.check(state.applied, this.reads.confirmations.index)
    if (this.disk.space.hasSpaceHere) this.reads.probe()
    this.report()
  }

  private get waitsAfterSync(): number | undefined {
    return this.disk.isSyncing ? this.disk.journal.durable : undefined
  }

  /** The absence of a leader is reported by the engine's status. */
  private get waitsAfterResponse(): number | undefined {
    const { status } = this.core
    return status.leader === undefined || !this.disk.space.hasSpaceHere ? undefined : this.reads.confirmations.count
  }

  private get waitsAfterEntry(): Index | undefined {
    const { state } = this.core
    return state.applied < this.reads.confirmations.index && state.stage.type !== 'inEntry' ? state.applied : undefined
  }

  private report(): void {
    const { problem } = this
    const { ports, status } = this.core
    if (problem === this.reported || (problem === undefined && status.leader === undefined)) return
    this.reported = problem
    if (problem === undefined) ports.log.info('this member is healthy again')
    else ports.log.warn(`this member cannot apply new entries: ${problem}`)
  }
}
