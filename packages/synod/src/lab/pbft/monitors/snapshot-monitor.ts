import type { Digest, NodeId, SnapshotId } from '../../../core/index.ts'
import { decidedOf, faultsOf, type Durable, type Pbft, type SingleMessage } from '../../../protocols/pbft/index.ts'
import type { Snapshot } from '../../../protocols/pbft/messages.ts'
import { digestOfSnapshot } from '../../../protocols/pbft/vouchers.ts'
import type { Check } from '../../../simulator/index.ts'
import type { Monitor } from './monitor.ts'

export const snapshotCheckName = 'a replica takes each snapshot that is due, and trusts one only on f + 1 attestations'

/** The snapshots that the honest replicas of a run have really written, across their restarts. */
export class WrittenSnapshots {
  private readonly writers = new Map<string, Set<NodeId>>()

  add(index: number, digest: Digest, writer: NodeId): void {
    this.writers.set(`${index} ${digest}`, new Set([...this.writersOf(index, digest), writer]))
  }

  writersOf(index: number, digest: Digest): ReadonlySet<NodeId> {
    return this.writers.get(`${index} ${digest}`) ?? new Set()
  }
}

/** What a `SnapshotMonitor` needs from its run. */
interface Parts {
  readonly check: Check
  readonly written: WrittenSnapshots
  readonly liars: ReadonlySet<NodeId>
}

/**
 * Checks snapshots. An attestation, or "voucher", is a replica's signed statement that it has written a snapshot.
 *
 * - Safety: a replica believes only attestations that are true, and downloads only a snapshot that an honest replica
 *   has written.
 * - Progress: it takes and keeps each snapshot that is due, discards requests only for one that it can prove to a
 *   lagging peer, and accepts such a proof from a single peer.
 */
export class SnapshotMonitor implements Monitor {
  private readonly pbft: Pbft
  private readonly parts: Parts
  /** The indexes of the snapshots that the replica has asked for since it started. */
  private readonly requested = new Set<number>()

  constructor(pbft: Pbft, parts: Parts) {
    this.pbft = pbft
    this.parts = parts
  }

  private fail(problem: string): void {
    this.parts.check.fail(`${this.pbft.env.self} ${problem}`)
  }

  private get adoptedIndex(): number {
    return this.pbft.state.snapshot?.id.index ?? 0
  }

  // The replica's own snapshots

  requestedSnapshot({ index }: SnapshotId): void {
    this.requested.add(index)
  }

  ticked(): void {
    const dueIndex = this.pbft.state.due?.id.index ?? 0
    if (dueIndex > this.adoptedIndex && !this.requested.has(dueIndex))
      this.fail(`does not take the snapshot that is due at ${dueIndex}`)
  }

  wroteSnapshot({ index }: SnapshotId): void {
    const { state, env } = this.pbft
    if (index < this.adoptedIndex || !this.requested.has(index)) return
    this.parts.check.markInForce()

    const kept = [state.snapshot, ...state.taken.map(({ snapshot }) => snapshot)]
    const snapshot = kept.find((candidate) => candidate?.id.index === index)
    if (snapshot === undefined) this.fail(`ignores the snapshot at ${index}, which it has asked for`)
    else this.parts.written.add(index, digestOfSnapshot(this.pbft, snapshot), env.self)
  }

  sent(message: SingleMessage): void {
    // With a new voucher, a lagging peer could skip a checkpoint that still needs its vote. A response passes on old ones.
    if (message.type === 'vouch' && message.asks && message.index > this.pbft.state.stable.sequence)
      this.fail(`attests to the snapshot at ${message.index} before that checkpoint is stable`)
  }

  persisted(record: Durable): void {
    if (record.type !== 'snapshot') return

    const { id, vouchers } = record.snapshot
    const isOwn = this.requested.has(id.index)
    if (isOwn && vouchers.length <= faultsOf(this.pbft.state))
      this.fail(`relies on the snapshot at ${id.index}, which has only ${vouchers.length} attestations`)
  }

  // What its peers tell it

  received(message: SingleMessage, from: NodeId): void {
    if (message.type === 'vouch') this.checkCollectedVouchers()
    if (message.type !== 'offer') return

    this.checkConfirmedSnapshots()
    if (!this.parts.liars.has(from)) this.checkProofIsAccepted(message.snapshot, from)
  }

  private checkCollectedVouchers(): void {
    const { taking, taken } = this.pbft.state
    const { written, liars } = this.parts

    for (const { snapshot, vouchers } of [...taking, ...taken]) {
      const { index } = snapshot.id
      for (const [signer, { digest }] of Object.entries(vouchers)) {
        const isTrue = liars.has(signer) || written.writersOf(index, digest).has(signer)
        if (!isTrue) this.fail(`believes that ${signer} has attested to a snapshot at ${index} that it never wrote`)
      }
    }
  }

  private checkConfirmedSnapshots(): void {
    for (const [digest, { id }] of Object.entries(this.pbft.state.confirmed)) {
      if (this.parts.written.writersOf(id.index, digest).size === 0)
        this.fail(`trusts a snapshot at ${id.index} that no honest replica has written`)
    }
  }

  /** An honest voter's offer with the vouchers of f + 1 voters is enough, even if no other peer has that snapshot. */
  private checkProofIsAccepted(snapshot: Snapshot, from: NodeId): void {
    const { state } = this.pbft
    const { id, executed, vouchers } = snapshot

    const isUseful = id.index > decidedOf(state) && executed.configuration >= (state.repair?.configuration ?? 0)
    const attesting = vouchers.filter(({ signer }) => state.replicas.includes(signer))
    if (!isUseful || !state.replicas.includes(from) || attesting.length <= faultsOf(state)) return

    if (state.confirmed[digestOfSnapshot(this.pbft, snapshot)] === undefined)
      this.fail(`does not trust the snapshot at ${id.index}, although ${attesting.length} voters have attested to it`)
  }
}
