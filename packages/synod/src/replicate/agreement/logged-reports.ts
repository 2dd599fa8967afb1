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

/** The state keeps a member's reports for two indexes, and a member that restarts may send both of them again. */
const notesPerMember = 4

/**
 * Collects the reports with which the members compare their states.
 *
 * A report has a main checksum (`sum`), and may have further ones (`content` and `extra`). In a fully upgraded cluster,
 * all of them arrive in one `Digest`, the further ones as its `details`. Until then, the digest has only `sum`, and the
 * member sends the others in a separate `ContentNote`. This class returns both forms as a `Report`.
 */
export class LoggedReports {
  private readonly member: Pick<LocalMember, 'status' | 'peersRespondTo'>
  private readonly machine: Pick<MachineState, 'schedule' | 'storage'>
  /**
   * The newest notes of each member. Unlike the digests, they are not part of the replicated state or its snapshots.
   */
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

    // There is no note. If the member should have sent one, its content checksum is unknown (undefined): this member
    // may have skipped the note by installing a snapshot, or the report may date from before its author's upgrade.
    // Otherwise, the member has no content checksum at all (null).
    return { ...report, content: this.expectsNoteFrom(member) ? undefined : null }
  }

  /**
   * Whether `author` sends a `ContentNote` with each digest. That depends on its release and on the kind of storage.
   */
  private expectsNoteFrom(author: NodeId): boolean {
    const { member } = this
    const { storage } = this.machine

    // For a storage that keeps extra checksums, the notes came with the release that introduced `compare` notes.
    if (extraSumsKeeperOf(storage) !== undefined) return member.peersRespondTo('compare')

    // A plain state has a content checksum only if its machine defines its own snapshot format.
    const sendsNotes = !membersWithout('notes', member.status.membership).includes(author)
    return sendsNotes && storage instanceof PlainStorage && storage.hasSnapshotFormat
  }
}
