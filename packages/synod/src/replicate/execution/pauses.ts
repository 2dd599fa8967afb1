import { voteResult, Writer, type NodeId, type Term } from '../../core/index.ts'
import type { LocalMember } from '../base/local-member.ts'
import { writePause, writePauseAccepted, type Pause, type PauseAccepted } from './messages.ts'

interface PausesParts {
  readonly member: Pick<
    LocalMember,
    'self' | 'status' | 'now' | 'electionTimeout' | 'sendToPeer' | 'sendToPeers' | 'expectSilence'
  >
  /** How long a command may take, in milliseconds. */
  readonly commandTimeLimit: number
  /** Called when a quorum has accepted this leader's pause, so that the executor may go on. */
  readonly began: () => void
}

/** A pause that this member has announced as the leader, and has not ended. */
interface OwnPause {
  readonly term: Term
  readonly id: number
  readonly announcedAt: number
  /** The members that have promised to wait. */
  readonly accepted: Record<NodeId, boolean>
  /** Since when commands may start. Undefined while the leader waits for the promises. */
  beganAt: number | undefined
}

/**
 * A command blocks the leader that runs it, and the followers would elect another. So before a command that may be
 * slow, the leader announces a _pause_. The followers then wait for it until it ends the pause, but at most for
 * `commandTimeLimit` on top of their election timeout.
 *
 * This class has both sides. The messages may be lost, which can cost an election or delay one, but nothing else. Call
 * its methods inside `member.enter`.
 */
export class Pauses {
  private readonly member: PausesParts['member']
  private readonly began: () => void
  /** How long the followers are asked to wait. The extra election timeout covers the messages' time in transit. */
  private readonly duration: number
  /** The buffer in which messages are encoded. */
  private readonly out = new Writer(32)
  private own: OwnPause | undefined
  private lastId = 0
  /** Until when the followers may be silent because they replay a slow command. */
  private catchUpEnd = 0
  /** The newest announcement that this member has followed. */
  private followed: Pick<Pause, 'term' | 'id'> | undefined

  constructor({ member, commandTimeLimit, began }: PausesParts) {
    this.member = member
    this.began = began
    this.duration = Math.min(Math.ceil(commandTimeLimit + member.electionTimeout), Number.MAX_SAFE_INTEGER)
  }

  // On the leader

  get isAnnounced(): boolean {
    return this.own !== undefined
  }

  /** Whether the followers are waiting, and have enough time left for a command that starts now. */
  get mayBlock(): boolean {
    const { member, own } = this
    if (own?.beganAt === undefined || own.term !== member.status.term) return false
    return member.now() < own.beganAt + member.electionTimeout / 2
  }

  /** Asks the followers to wait. Call it again at intervals until `mayBlock` is true. */
  request(): void {
    const { member } = this
    const isAwaited = this.own?.term === member.status.term && this.own.beganAt === undefined
    const pause = this.announce(isAwaited ? this.own : undefined)

    // Followers that do not respond may just be busy, and will then find the announcement when they are done.
    const hasWaitedEnough = member.now() >= pause.announcedAt + member.electionTimeout
    if (hasWaitedEnough || this.hasQuorum(pause)) this.begin(pause)
  }

  accepted(from: NodeId, { term, id }: PauseAccepted): void {
    const { own } = this
    if (own?.term !== term || own.id !== id || own.beganAt !== undefined) return

    own.accepted[from] = true
    if (this.hasQuorum(own)) this.begin(own)
  }

  /** Starts the pause anew, without waiting for the followers. Called after a slow command, for its replay. */
  renew(): void {
    this.announce(undefined)
    this.member.expectSilence(this.duration)
  }

  /** Ends the pause. The leader itself still tolerates the silence of its followers for `catchUpMs`. */
  end(catchUpMs: number): void {
    const { own, member } = this
    if (own === undefined) return

    this.own = undefined
    this.broadcast({ term: own.term, id: ++this.lastId, duration: 0 })

    const now = member.now()
    this.catchUpEnd = Math.max(this.catchUpEnd, now + Math.min(catchUpMs, this.duration))
    if (member.status.leading) member.expectSilence(this.catchUpEnd - now)
  }

  /** Sends the announcement of this pause again, or else of a new one. */
  private announce(repeated: OwnPause | undefined): OwnPause {
    const { member } = this
    const pause = repeated ?? {
      term: member.status.term,
      id: ++this.lastId,
      announcedAt: member.now(),
      accepted: { [member.self]: true },
      beganAt: undefined,
    }

    this.own = pause
    this.broadcast({ term: pause.term, id: pause.id, duration: this.duration })
    return pause
  }

  private hasQuorum({ accepted }: OwnPause): boolean {
    return voteResult(this.member.status.membership, accepted) === 'won'
  }

  private begin(pause: OwnPause): void {
    pause.beganAt = this.member.now()
    if (this.member.status.leading) this.member.expectSilence(this.duration)
    this.began()
  }

  private broadcast(pause: Omit<Pause, 'type'>): void {
    const { member, out } = this
    out.reset()
    writePause(out, pause)
    member.sendToPeers(out.written)
  }

  // On a follower

  announced(from: NodeId, { term, id, duration }: Pause): void {
    const { member, out, followed } = this
    const isFromLeader = from === member.status.leader && term === member.status.term
    // The end of one pause must not cancel the next, even if it is delayed.
    const isOutdated = followed?.term === term && id < followed.id
    if (!isFromLeader || isOutdated) return

    this.followed = { term, id }
    member.expectSilence(duration)
    if (duration === 0) return

    out.reset()
    writePauseAccepted(out, { term, id })
    member.sendToPeer(from, out.written)
  }
}
