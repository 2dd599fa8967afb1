import type { NodeId } from '../../core/index.ts'
import {
  extraSumsKeeperOf,
  PlainStorage,
  type ContentNote,
  type Digest,
  type MachineState,
} from '../../machine/index.ts'
import type { LocalMember } from '../local-member.ts'
import type { Signals } from '../signals.ts'
import { membersWithout } from '../upgrade/features.ts'
import type { Report } from './tally.ts'

/** Reports of two indexes are kept, and a member that restarts may repeat both. */
const notesPerMember = 4

/**
 * Gives `Comparison` the members' reports, from the digests in the replicated state. At a low cluster level a digest has
 * no `details`, and its member sends the further checksums in a separate `ContentNote`. This class joins the two.
 */
export class LoggedReports {
  private readonly member: Pick<LocalMember, 'status' | 'peersRespondTo'>
  private readonly machine: Pick<MachineState, 'schedule' | 'storage'>
  /** The newest notes of each member. Snapshots omit them. */
  private readonly notes = new Map<NodeId, readonly ContentNote[]>()

  constructor(member: LoggedReports['member'], machine: LoggedReports['machine'], signals: Signals) {
    this.member = member
    this.machine = machine

    signals.noteDecided.on(({ origin, note }) => {
      if (note.type !== 'content') return
      const earlier = this.notes.get(origin) ?? []
      this.notes.set(origin, [...earlier, note].slice(-notesPerMember))
    })
  }

  all(): Report[] {
    return this.machine.schedule.reports.map((digest) => this.reportOf(digest))
  }

  private reportOf({ member, index, sum, details }: Digest): Report {
    if (details !== undefined) return { member, index, sum, ...details }

    const report = { member, index, sum, isCopy: false, isDisputed: false }
    const note = this.notes.get(member)?.find((candidate) => candidate.index === index && candidate.sum === sum)
    if (note !== undefined) return { ...report, content: note.content, extra: note.extra }

    // A note is missing if a snapshot has passed over it, or if the report dates from before its member's upgrade. The
    // content checksum is then unknown (undefined), unless the member has none to send (null).
    return { ...report, content: this.expectsNoteFrom(member) ? undefined : null }
  }

  /** Whether this member's release sends a `ContentNote` with each digest, for this kind of storage. */
  private expectsNoteFrom(author: NodeId): boolean {
    const { member } = this
    const { storage } = this.machine
    if (extraSumsKeeperOf(storage) !== undefined) return member.peersRespondTo('compare')

    const sendsNotes = !membersWithout('notes', member.status.membership).includes(author)
    return sendsNotes && storage instanceof PlainStorage && storage.hasSnapshotFormat
  }
}
