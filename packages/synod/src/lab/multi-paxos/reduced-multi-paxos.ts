import type { NodeId, TimerName } from '../../core/index.ts'
import {
  MultiPaxos,
  type Message,
  type MultiPaxosEnvironment,
  type MultiPaxosOptions,
} from '../../protocols/multi-paxos/index.ts'

// Two ways in which the model checker leaves out messages of Multi-Paxos, to save states. A _canvass_ is a server's
// request for support before it starts a ballot, like Raft's Pre-Vote.
//
// Both give the protocol an environment that inherits from the real one, and overrides one way of sending: `send` or
// `sendAhead`.

/** Returns an environment that drops heartbeats, which are accept messages without proposals. */
export function withoutHeartbeats(env: MultiPaxosEnvironment): MultiPaxosEnvironment {
  const sendAhead = (to: NodeId, message: Message): void => {
    const isHeartbeat = message.type === 'accept' && message.proposals.length === 0
    if (!isHeartbeat) env.sendAhead(to, message)
  }
  return Object.assign(Object.create(env) as MultiPaxosEnvironment, { sendAhead })
}

/** A variant whose canvass succeeds at once, without any messages. */
export class WithoutCanvass extends MultiPaxos {
  private readonly voters: readonly NodeId[]

  constructor(env: MultiPaxosEnvironment, options: MultiPaxosOptions, voters: readonly NodeId[]) {
    const send = (to: NodeId, message: Message): void => {
      const isPartOfCanvass = message.type === 'canvass' || message.type === 'support'
      if (!isPartOfCanvass) env.send(to, message)
    }
    super(Object.assign(Object.create(env) as MultiPaxosEnvironment, { send }), options)
    this.voters = voters
  }

  override timeout(timer: TimerName): void {
    super.timeout(timer)

    // If the timeout has started a canvass, grant it in the name of each voter until it succeeds.
    const { promised, highestRoundSeen, decided } = this.state
    const canvassedBallot = highestRoundSeen + 1
    const support = { type: 'support', round: canvassedBallot, granted: true, promised, decided } as const
    for (const id of this.voters) if (this.state.role === 'canvasser') this.receive(support, id)
  }
}
