import type { NodeId } from '../../core/index.ts'
import {
  extraSumsKeeperOf,
  PlainStorage,
  type ContentNote,
  type Digest,
  type MachineState,
} from '../../machine/index.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { Signals } from '../base/signals.ts'
import { membersWithout } from '../base/release-features.ts'
import type { Report } from './tally.ts'

/**
 * The replicated state keeps a member's checksums (digests) for the two newest indexes, and a separate message (a note)
 * may add to each. A member that restarts may send both its notes again, which makes four.
 */
const notesPerMember = 4

/**
 * Members compare their states by writing checksums into the log. This class collects those checksums, as one `Report`
 * for each member and log index. A report has up to three kinds of checksums:
 *
 * - `sum` is the checksum of the state's snapshot. Every report has it.
 * - `content` is a checksum of the state itself, for a machine that can write different snapshots of equal states.
 * - `extra` has checksums of the parts of the state that `sum` omits.
 *
 * In a fully upgraded cluster, a member writes all of them in one `Digest`, with `content` and `extra` in its
 * `details`. Until then, the digest has only `sum`, and the member writes the other two in a separate `ContentNote`.
 * That _note_ is a message that travels through the log, but does not change the replicated state.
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

  /** Returns a report for each digest that the replicated state keeps. */
  all(): Report[] {
    return this.machine.schedule.reports.map((digest) => this.reportOf(digest))
  }

  /**
   * Combines a digest with its note, if it needs one. In the result, a `content` of null means that the state has no
   * such checksum, and undefined means that it has one whose value is unknown here.
   */
  private reportOf({ member, index, sum, details }: Digest): Report {
    if (details !== undefined) return { member, index, sum, ...details }

    // `isCopy` says that the member's state is an unconfirmed copy of a peer's, and `isDisputed` that it differs from a
    // peer's. Only `details` has these flags, so without it both count as false.
    const report = { member, index, sum, isCopy: false, isDisputed: false }
    const note = this.notes.get(member)?.find((candidate) => candidate.index === index && candidate.sum === sum)
    if (note !== undefined) return { ...report, content: note.content, extra: note.extra }

    if (!this.expectsNoteFrom(member)) return { ...report, content: null }

    // An expected note is missing. The local member may have skipped it by installing a snapshot, or the digest may
    // date from before its author's upgrade.
    return { ...report, content: undefined }
  }

  /**
   * Whether `author` sends a `ContentNote` with each digest. That depends on its release and on the kind of storage.
   */
  private expectsNoteFrom(author: NodeId): boolean {
    const { member } = this
    const { storage } = this.machine

    // For a storage with `extra` checksums, notes are sent by the releases that have the feature `compare`.
    const hasExtraSums = extraSumsKeeperOf(storage) !== undefined
    if (hasExtraSums) return member.peersRespondTo('compare')

    // Otherwise a note would carry only `content`. A state has that checksum if it is a plain value, and its machine
    // defines its own snapshot format.
    const releaseHasNotes = !membersWithout('notes', member.status.membership).includes(author)
    return releaseHasNotes && storage instanceof PlainStorage && storage.hasSnapshotFormat
  }
}
