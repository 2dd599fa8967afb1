import type { Environment, Milliseconds, NodeId, RandomState, TimerName } from '../../core/index.ts'
import { between, pick, shuffled, within } from '../plan/draws.ts'

const timerPrefix = 'late message:'
/** Each late message may cause responses, which cause further late messages. This limit ends that. */
const messagesMax = 100

/**
 * The Byzantine attack `late`, which is the classic one on a synchronous protocol: a value is revealed to only some
 * nodes, and so late that they cannot pass it on.
 */
export class LateRevelation<Message> {
  private readonly env: Environment<Message, never>
  private readonly receivers: readonly NodeId[]
  private readonly roundsLate: number
  private readonly delay: Milliseconds
  /** Each message that is held back, by the timer that releases it. */
  private readonly held = new Map<TimerName, { readonly to: NodeId; readonly message: Message }>()
  private messageCount = 0

  /** `peers` are the other nodes. `pace`, the protocol's time scale, is taken for the length of a round. */
  constructor(env: Environment<Message, never>, peers: readonly NodeId[], pace: Milliseconds, stream: RandomState) {
    this.env = env

    const receiverCount = pick(stream, [1, within(stream, 1, Math.max(1, peers.length - 1))])
    this.receivers = shuffled(stream, peers).slice(0, receiverCount)

    this.roundsLate = pick(stream, [0, 1, 1, 2, 3])
    this.delay = pace * (this.roundsLate + between(stream, 0, 0.25))
  }

  /** Holds a message back, or drops it if its receiver is not to learn of it. */
  send(to: NodeId, message: Message): void {
    if (!this.receivers.includes(to) || this.messageCount === messagesMax) return

    const timer = `${timerPrefix}${this.messageCount++}`
    this.held.set(timer, { to, message: withLaterRound(message, this.roundsLate) })
    this.env.setTimer(timer, this.delay, this.delay)
  }

  /** Sends the message that has waited for this timer. Returns false if the timer is not one of this attack. */
  timeout(timer: TimerName): boolean {
    const due = this.held.get(timer)
    if (due === undefined) return false

    this.held.delete(timer)
    this.env.sendAhead(due.to, due.message)
    return true
  }
}

/** A receiver would ignore a message that is labeled with a past round, so the label must change too. */
function withLaterRound<Message>(message: Message, rounds: number): Message {
  const { round } = (message ?? {}) as { readonly round?: unknown }
  return typeof round === 'number' ? { ...message, round: round + rounds } : message
}
