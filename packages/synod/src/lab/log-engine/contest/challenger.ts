import type { NodeId, RandomState } from '../../../core/index.ts'
import {
  chance,
  declareCheck,
  pick,
  valueText,
  within,
  type Check,
  type ContestContext,
} from '../../../simulator/index.ts'
import { contestChecks } from './check-names.ts'
import type { Contestant } from './contestant.ts'
import type { ContestedEngine, ContestNode, MessageRules } from './contested-engine.ts'

/**
 * Sends invented messages to a double, and judges its responses by the rules for messages.
 *
 * Many of an engine's rules guard against a message that only a long history produces, such as a request from a removed
 * member whose log is still the longest. A member cannot know which history has led to a message, so its response must
 * obey the rules anyway. Nobody receives that response, and the contest goes on undisturbed.
 */
export class Challenger<Message, Durable, State, Node extends ContestNode<State>> {
  private readonly engine: ContestedEngine<Message, Durable, State, Node>
  private readonly rules: MessageRules<Message, Node>
  private readonly stream: RandomState
  private readonly context: ContestContext
  private readonly check: Check
  /** Set while a double handles a challenge. `cause` is undefined for a timeout. */
  private current:
    | {
        readonly double: Contestant<Message, Durable, Node>
        readonly cause: Message | undefined
        readonly responses: Message[]
      }
    | undefined

  constructor(
    engine: ContestedEngine<Message, Durable, State, Node>,
    rules: MessageRules<Message, Node>,
    stream: RandomState,
    context: ContestContext,
  ) {
    this.engine = engine
    this.rules = rules
    this.stream = stream
    this.context = context
    this.check = declareCheck(context, contestChecks.challenge)
  }

  /** Lets a running double meet a few timeouts and messages. `peers` are all other members that have ever existed. */
  challenge(double: Contestant<Message, Durable, Node>, peers: readonly NodeId[]): void {
    const { stream } = this
    if (chance(stream, double.status.repairing ? 0.5 : 0.1)) {
      this.context.log?.(double.id, 'has a copy that may start a recovery election')
      double.engine.setRecovery?.('due')
    }

    for (let steps = within(stream, 2, 6); steps > 0; steps--) {
      if (chance(stream, 0.25)) {
        this.timeOut(double)
        continue
      }

      // Several peers that say the same can make up a quorum.
      const invent = this.engine.drawChallenge(double.observer.node, stream)
      const preferred = peers.find((peer) => peer === double.status.leader && chance(stream, 0.5))
      const senders = chance(stream, 0.2) ? peers : [preferred ?? pick(stream, peers)]
      for (const sender of senders) this.deliver(double, invent(sender), sender)
    }
  }

  /** Called for each message that a double hands over. */
  said(to: NodeId, message: Message): void {
    if (this.current === undefined) return

    const { double, cause, responses } = this.current
    responses.push(message)
    const { observer, electionTimer } = double
    const violation = this.rules.allowed({ from: observer.node, to, message, cause, isSyncSlow: false, electionTimer })
    this.judge(double, violation)
  }

  private timeOut(double: Contestant<Message, Durable, Node>): void {
    if (!double.timers.delete('election')) return

    this.context.log?.(double.id, 'has a copy whose election timer fires')
    this.current = { double, cause: undefined, responses: [] }
    double.engine.timeout('election')
    this.current = undefined
  }

  private deliver(double: Contestant<Message, Durable, Node>, message: Message, sender: NodeId): void {
    const { node } = double.observer
    const duty = this.rules.duty(node, message, sender)
    const responses: Message[] = []

    this.context.log?.(double.id, `has a copy that receives from ${sender}: ${valueText(message)}`)
    this.rules.arriving?.(node)
    this.current = { double, cause: message, responses }
    double.engine.receive(message, sender)
    this.current = undefined

    const isNeglected = duty !== undefined && !duty.isMetBy(responses)
    this.judge(double, isNeglected ? `does not ${duty.text}` : undefined)
  }

  private judge({ id }: Contestant<Message, Durable, Node>, violation: string | undefined): void {
    this.check.markInForce()
    if (violation !== undefined) this.check.fail(`a copy of ${id} ${violation}`)
  }
}
