import { overlay, type Command, type Milliseconds, type NodeId, type TimerName } from '../../core/index.ts'
import {
  Pbft,
  type Content,
  type Message,
  type PbftEnvironment,
  type PbftOptions,
  type Proposal,
} from '../../protocols/pbft/index.ts'
import { agreedTo, distorted, type Attack, type Attacker } from './attacks.ts'
import { Twin } from './twins.ts'

/** The production class, with a callback that runs just before it starts. */
export class StartedPbft extends Pbft {
  private readonly started: (pbft: Pbft) => void

  constructor(env: PbftEnvironment, options: PbftOptions, started: (pbft: Pbft) => void) {
    super(env, options)
    this.started = started
  }

  override start(): void {
    this.started(this)
    super.start()
  }
}

const receivedMax = 100

/**
 * A faulty replica. It follows the protocol internally, but alters the messages that it sends. It has only its own key,
 * so it cannot sign for others.
 */
export class LyingPbft extends StartedPbft {
  private readonly attacker: Attacker
  private readonly attack: Attack
  private readonly twin: Twin | undefined
  private readonly answered: string[] = []
  private readonly held: { readonly to: NodeId; readonly message: Message }[]

  constructor(env: PbftEnvironment, options: PbftOptions, started: (pbft: Pbft) => void, attack: Attack) {
    const held: { readonly to: NodeId; readonly message: Message }[] = []
    const later = (delay: Milliseconds, to: NodeId, message: Message): void => {
      if (held.push({ to, message }) === 1) env.setTimer('liar', delay, delay)
    }
    const replicas = (): readonly NodeId[] => this.state.replicas
    const lastExecuted = (): number => this.state.lastExecuted[env.self] ?? 0
    const attacker: Attacker = {
      env,
      get replicas() {
        return replicas()
      },
      get lastExecuted() {
        return lastExecuted()
      },
      options,
      received: [],
      later,
    }
    const sendDistorted = (to: NodeId, message: Message): void => {
      if (message.type === 'bundle') return message.messages.forEach((one) => sendDistorted(to, one))
      if (to === env.self) return env.send(to, message)
      if (twin?.speaksTo(to) === true) return
      for (const altered of distorted(attacker, attack, to, message)) env.sendAhead(to, altered)
    }
    const twin = attack === 'twins' ? new Twin(env, options) : undefined
    super(overlay(env, { send: sendDistorted, sendAhead: sendDistorted }), options, started)
    this.twin = twin
    this.attacker = attacker
    this.attack = attack
    this.held = held
  }

  /** Its attacks may already have used up this command's number. */
  protected override request(command: Command, content: Content): boolean {
    return command.sequence > (this.state.lastExecuted[command.origin] ?? 0) && super.request(command, content)
  }

  override start(): void {
    super.start()
    this.twin?.start(this)
  }

  override timeout(timer: TimerName): void {
    if (this.twin?.timeout(timer) === true) return
    if (timer !== 'liar') return super.timeout(timer)
    for (const { to, message } of this.held.splice(0)) this.attacker.env.sendAhead(to, message)
  }

  /** Two equivocators that responded to every vote would never stop. */
  private isNew({ view, sequence, digest }: Proposal, from: NodeId): boolean {
    const vote = `${from} ${view} ${sequence} ${digest}`
    if (from === this.attacker.env.self || this.answered.includes(vote)) return false
    this.answered.push(vote)
    if (this.answered.length > 10 * receivedMax) this.answered.shift()
    return true
  }

  override receive(message: Message, from: NodeId): void {
    if (message.type === 'bundle') return message.messages.forEach((one) => this.receive(one, from))
    const { env, received } = this.attacker
    if (this.attack === 'replay') {
      received.push(message)
      if (received.length > receivedMax) received.splice(env.choose(receivedMax), 1)
    }
    const isProposal = message.type === 'prePrepare' || message.type === 'prepare' || message.type === 'commit'
    if (this.attack === 'equivocate' && isProposal && this.isNew(message, from))
      for (const vote of agreedTo(this.attacker, message)) env.sendAhead(from, vote)
    if (this.twin?.speaksTo(from) === true) this.twin.receive(message, from)
    else super.receive(message, from)
  }
}
