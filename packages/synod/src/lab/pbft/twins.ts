import type { NodeId } from '../../core/index.ts'
import { durablePart, Pbft, type Message, type PbftEnvironment, type PbftOptions } from '../../protocols/pbft/index.ts'

const nothing = (): void => undefined
/** Distinguishes the twin's timers from those of the other instance. */
const timerPrefix = 'twin '

/**
 * A second instance with a replica's identity and key (Bano et al., "Twins: BFT Systems Made Robust", 2020). Both
 * instances follow the protocol, unaware of each other. They talk to different halves of the replicas, and the halves
 * change with the view. Together they equivocate, using only messages that an honest replica could have sent.
 *
 * `LyingPbft` is the first instance, and creates this one for the `twins` attack.
 */
export class Twin {
  private readonly env: PbftEnvironment
  private readonly pbft: Pbft
  /** Messages that this instance has sent to itself. */
  private readonly inbox: Message[] = []

  constructor(env: PbftEnvironment, options: PbftOptions) {
    this.env = env
    this.pbft = new Pbft(this.environment(), options)
  }

  /** Starts from the other instance's durable state. */
  start(original: Pbft): void {
    this.pbft.state = durablePart(original.state)
    this.pbft.start()
    this.drainInbox()
  }

  /**
   * Whether this instance, rather than the other one, talks to the given replica. It takes the replicas at odd
   * positions in even views, and those at even positions in odd views.
   */
  speaksTo(id: NodeId): boolean {
    const { replicas, view } = this.pbft.state
    return (replicas.indexOf(id) + view) % 2 === 1
  }

  receive(message: Message, from: NodeId): void {
    this.pbft.receive(message, from)
    this.drainInbox()
  }

  /** Handles a timer and returns true, or returns false if the timer belongs to the other instance. */
  timeout(timer: string): boolean {
    if (!timer.startsWith(timerPrefix)) return false
    this.pbft.timeout(timer.slice(timerPrefix.length))
    this.drainInbox()
    return true
  }

  private drainInbox(): void {
    for (let next = this.inbox.shift(); next !== undefined; next = this.inbox.shift())
      this.pbft.receive(next, this.env.self)
  }

  /** The twin has no state machine, and persists nothing. */
  private environment(): PbftEnvironment {
    const { env } = this
    // The twin has no records to wait for, so it uses `sendAhead`.
    const send = (to: NodeId, message: Message): void => {
      if (to === env.self) this.inbox.push(message)
      else if (this.speaksTo(to)) env.sendAhead(to, message)
    }
    return {
      self: env.self,
      persist: nothing,
      send,
      sendAhead: send,
      setTimer: (timer, min, max) => env.setTimer(timerPrefix + timer, min, max),
      clearTimer: (timer) => env.clearTimer(timerPrefix + timer),
      choose: (alternatives) => env.choose(alternatives),
      decide: nothing,
      led: nothing,
      readable: nothing,
      unreadable: nothing,
      reconfigured: nothing,
      install: nothing,
      takeSnapshot: nothing,
      sign: (statement) => env.sign(statement),
      verify: (signer, statement, signature) => env.verify(signer, statement, signature),
      digest: (bytes) => env.digest(bytes),
    }
  }
}
