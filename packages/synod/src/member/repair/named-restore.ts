import { generationOf, membersOf } from '../../core/index.ts'
import type { Membership, Milliseconds, NodeId } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import { restoresIn } from '../membership/contact.ts'
import type { LogReport, RestoreReport } from '../base/peer-messages.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'engine' | 'status' | 'transmit'>

/** Whether this member's setting lets it take part in a recovery. A name that is already recorded does not. */
export function acceptsRecovery({ options, status }: Pick<MemberCore, 'options' | 'status'>): boolean {
  const consent = options.acceptRevertedMajority
  return typeof consent === 'string' ? !isRecordedIn(status.membership, consent) : consent === true
}

function isRecordedIn({ contacts }: Membership, name: string): boolean {
  return Object.values(contacts).some((contact) => restoresIn(contact).includes(name))
}

/**
 * Follows the one restore that the operator has named in `acceptRevertedMajority`. Its _progress_ only moves forward:
 *
 * | progress    | meaning                                      | the member                                   |
 * |-------------|----------------------------------------------|----------------------------------------------|
 * | `new`       | no recovery is known for this name           | demands one, and waits for every voter       |
 * | `recovered` | this member or a peer has seen that recovery | records the name, and consents as if unnamed |
 * | `recorded`  | a member's metadata in this log has the name | no longer consents                           |
 *
 * The metadata is part of the membership, so the name is in the log and in snapshots. Earlier releases preserve it.
 *
 * The name is recorded only after the recovery, so a crash in between at worst repeats the recovery. The engine takes
 * no membership change before a quorum has ended its repair, so the remaining repairs need no consent. A crash can still
 * leave the record on only some voters. Members therefore report their progress to each other, and one that has the
 * record may still help to finish that same recovery (`Recovery.canFinishRecordedRecovery`).
 */
export class NamedRestore {
  readonly name: string
  private readonly core: Core
  private readonly record: (name: string) => void
  private progress: RestoreReport['progress'] = 'new'
  /** The peers' reports of the last election timeout. */
  private readonly reports = new Map<NodeId, RestoreReport & { readonly receivedAt: Milliseconds }>()
  /** Whether this process has ever known a leader. */
  private hasFoundLeader = false
  /** The latest generation in which a voter had committed an entry, when this member found that a recovery is due. */
  private generationBeforeRecovery: number | undefined
  /** The membership that was last searched for the name. */
  private searchedMembership: Membership | undefined

  /** `record` adds the name to this member's metadata, and keeps trying until that is committed. */
  constructor(core: Core, name: string, record: (name: string) => void) {
    this.core = core
    this.name = name
    this.record = record
  }

  get isNew(): boolean {
    return this.progress === 'new'
  }

  get isRecorded(): boolean {
    return this.progress === 'recorded'
  }

  /**
   * Whether this member must stay out of ordinary elections. Once it has found a leader, the cluster is evidently
   * running. The member then helps to keep it running, until every voter has the name.
   */
  demandsRecovery(electors: ReadonlySet<NodeId>): boolean {
    return this.isNew && (!this.hasFoundLeader || this.isNewToAll(electors))
  }

  /** Whether all these members run with the name, and none knows of a recovery for it. */
  isNewToAll(electors: ReadonlySet<NodeId>): boolean {
    const { self } = this.core.options
    return this.isNew && [...electors].every((id) => id === self || this.progressOf(id) === 'new')
  }

  /** Whether the name is recorded, and none of these members says that it lacks the record. */
  isRecordedByAll(electors: ReadonlySet<NodeId>): boolean {
    return this.isRecorded && [...electors].every((id) => (this.progressOf(id) ?? 'recorded') === 'recorded')
  }

  /** The progress that a peer has reported for the same name. */
  private progressOf(peer: NodeId): RestoreReport['progress'] | undefined {
    const report = this.reports.get(peer)
    return report?.name === this.name ? report.progress : undefined
  }

  /** The name with which a peer runs, if that is a different one. */
  otherNameOf(peer: NodeId): string | undefined {
    const name = this.reports.get(peer)?.name
    return name === this.name ? undefined : name
  }

  handleReport(from: NodeId, report: RestoreReport): void {
    this.reports.set(from, { ...report, receivedAt: this.core.ports.clock.now() })

    const knowsOfRecovery = report.name === this.name && report.progress !== 'new'
    if (this.isNew && knowsOfRecovery) this.enter('recovered')
  }

  /**
   * Called when the voters' reports show that a recovery is needed. Only a generation beyond all of theirs can result
   * from it. A member that merely catches up with an earlier recovery must not record the name.
   */
  expectRecovery(logs: ReadonlyMap<NodeId, LogReport>): void {
    const generations = [...logs.values()].map(({ decidedTerm }) => generationOf(decidedTerm))
    this.generationBeforeRecovery = Math.max(...generations)
  }

  /** Updates the progress from the engine's status. This is called in every tick. */
  advance(): void {
    if (this.progress === 'recorded') return

    const { status, engine, ports } = this.core
    if (status.leader !== undefined) this.hasFoundLeader = true

    const isMembershipNew = status.membership !== this.searchedMembership
    this.searchedMembership = status.membership
    if (isMembershipNew && isRecordedIn(status.membership, this.name)) {
      ports.log.info(`the restore "${this.name}" is recorded as done. Another restore needs a new name`)
      return this.enter('recorded')
    }

    if (!this.isNew || this.generationBeforeRecovery === undefined) return
    const decidedGeneration = generationOf(engine.snapshotAt(status.decided).term)
    if (decidedGeneration > this.generationBeforeRecovery) this.enter('recovered')
  }

  /** Each member with the name records it in its own metadata, so that it outlasts the replacement of the others. */
  private enter(progress: 'recovered' | 'recorded'): void {
    this.progress = progress
    this.record(this.name)
  }

  /** Forgets old reports, and sends this member's own. Once the name is recorded, it only responds to others. */
  exchangeReports(): void {
    const { ports, options, status } = this.core
    const expired = ports.clock.now() - options.electionTimeout
    for (const [id, { receivedAt }] of this.reports) {
      if (receivedAt < expired) this.reports.delete(id)
    }

    const askingPeers = [...this.reports].filter(([, { progress }]) => progress !== 'recorded').map(([id]) => id)
    const members = this.progress === 'recorded' ? [] : membersOf(status.membership)
    const peers = new Set([...askingPeers, ...members])
    peers.delete(options.self)

    const report: RestoreReport = { type: 'restoreReport', name: this.name, progress: this.progress }
    for (const peer of peers) this.core.transmit(peer, report)
  }
}
