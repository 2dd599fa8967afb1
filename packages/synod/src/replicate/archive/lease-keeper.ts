import { messageOf } from '../../core/index.ts'
import { recordKeep } from './keep.ts'
import { leaseMs, putLease, readLeases, releaseLease, renewEveryMs } from './leases.ts'
import { hasForeignLease, reviveIfParent, settleBranches } from './lineages.ts'
import type { ArchiveParts } from './parts.ts'
import { Task } from './task.ts'

/** What this member knows about the lineage whose lease it has last tried to renew. */
interface Tenure {
  readonly lineage: string
  /** When the last renewal began, on the monotonic clock. Undefined until one has succeeded. */
  renewedAt: number | undefined
  /** Whether the lineage may still wait to supersede one that it has branched from. */
  hasOpenBranch: boolean
}

/** Renews the leader's lease on its lineage. No upload waits for it. */
export class LeaseKeeper {
  readonly task: Task
  private readonly parts: ArchiveParts
  private readonly onLost: (lineage: string) => void
  private tenure: Tenure | undefined
  private nextRenewalAt = -Infinity

  /** `onLost` is called if another cluster has the lease. */
  constructor(parts: ArchiveParts, onLost: (lineage: string) => void) {
    this.parts = parts
    this.onLost = onLost
    this.task = new Task(parts, 'renew its lease', renewEveryMs, () => undefined)
  }

  /** Called when the leader has opened a lineage. */
  begin(lineage: string): void {
    this.task.abort()
    this.tenure = { lineage, renewedAt: undefined, hasOpenBranch: true }
    this.nextRenewalAt = -Infinity
    this.renewIfDue()
  }

  renewIfDue(): void {
    const { parts, task, tenure } = this
    const now = parts.member.now()
    if (tenure === undefined || task.running !== undefined) return
    if (now < (task.problem === undefined ? this.nextRenewalAt : task.retryAt)) return

    this.nextRenewalAt = now + renewEveryMs
    void task.start(async (signal) => this.renew(tenure, signal))
  }

  private async renew(tenure: Tenure, signal: AbortSignal): Promise<void> {
    const { parts } = this
    const { store, places, member, keepMs } = parts
    const { lineage, renewedAt } = tenure
    const startedAt = member.now()

    const { leases } = await readLeases(store, lineage, { signal })
    if (await hasForeignLease(parts, leases, signal)) return this.onLost(lineage)

    // The next leader must know this place, and an earlier message may have been lost.
    places.exchange()
    await putLease(store, lineage, places.own, leases, { signal })

    // While the lease was expired, another cluster may have taken this one for lost, and superseded its lineage.
    if (renewedAt === undefined) await recordKeep(store, lineage, keepMs, { signal })
    else if (member.now() - renewedAt >= leaseMs) await reviveIfParent(parts, lineage, signal)
    tenure.renewedAt = startedAt

    if (tenure.hasOpenBranch) tenure.hasOpenBranch = await settleBranches(parts, lineage, signal)
  }

  /** Lets a restore, or this cluster on other machines, begin at once. If it fails, the lease expires instead. */
  async release(signal: AbortSignal): Promise<void> {
    const { store, places, log } = this.parts
    await this.task.running
    if (this.tenure === undefined) return

    try {
      await releaseLease(store, this.tenure.lineage, places.own, { signal })
    } catch (error) {
      log.info("the archive's lease was not released, and will expire", { url: store.url, error: messageOf(error) })
    }
  }
}
