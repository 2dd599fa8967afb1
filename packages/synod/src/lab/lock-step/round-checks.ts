import { overlay, type NodeId } from '../../core/index.ts'
import type { Incoming, Outgoing, Synchronous } from '../../protocols/lock-step/index.ts'
import { declareCheck, type Check, type CheckContext } from '../../simulator/index.ts'
import type { Forgeries } from './traitors.ts'

/** One round of one honest node. */
export interface Round<State, Message> {
  readonly self: NodeId
  readonly nodes: readonly NodeId[]
  readonly round: number
  /** The total number of rounds. */
  readonly rounds: number
  /** The node's state before and after it has received this round's messages. */
  readonly before: State
  /** The messages that the node has received in this round. */
  readonly heard: readonly Incoming<Message>[]
  /** The part of `heard` that honest nodes have sent. */
  readonly fromHonest: readonly Incoming<Message>[]
  readonly after: State
  /** What the node sends in the next round. Empty after the last one. */
  readonly next: readonly Outgoing<Message>[]
}

/** A rule of an algorithm that must hold in every round. */
export interface RoundRule<State, Message> {
  readonly name: string
  /** Describes a violation, or returns undefined. */
  readonly broken: (round: Round<State, Message>) => string | undefined
}

/** The facts about a run that `RoundChecks` needs. */
export interface RoundContext<State, Message> {
  readonly nodes: readonly NodeId[]
  readonly liars: readonly NodeId[]
  readonly rules: readonly RoundRule<State, Message>[]
  readonly forgeries: Forgeries<Message>
}

/**
 * Checks each round of the honest nodes in a simulated synchronous algorithm: forged messages have no effect, a node
 * sends no more messages than the receiver keeps, and the algorithm's own rules hold.
 */
export class RoundChecks<State, Message> {
  private readonly run: RoundContext<State, Message>
  private readonly forgeryCheck: Check
  private readonly limitCheck: Check
  private readonly ruleChecks: readonly { readonly rule: RoundRule<State, Message>; readonly check: Check }[]

  constructor(context: CheckContext, run: RoundContext<State, Message>) {
    this.run = run
    this.forgeryCheck = declareCheck(context, 'an invalid message has no effect')
    this.limitCheck = declareCheck(context, "an honest node's messages fit the receiver's limit")
    this.ruleChecks = run.rules.map((rule) => ({ rule, check: declareCheck(context, rule.name) }))
  }

  /** Returns an algorithm that behaves like the given one, and checks each of its rounds. */
  checked(self: NodeId, algorithm: Synchronous<State, Message>): Synchronous<State, Message> {
    const { nodes, liars } = this.run
    const { rounds } = algorithm

    return overlay(algorithm, {
      receive: (before: State, round: number, heard: readonly Incoming<Message>[]) => {
        const after = algorithm.receive(before, round, heard)
        const next = round < rounds ? algorithm.send(after, round + 1) : []
        const fromHonest = heard.filter(({ from }) => !liars.includes(from))
        this.checkRound(algorithm, { self, nodes, round, rounds, before, heard, fromHonest, after, next })
        return after
      },
    })
  }

  private checkRound(algorithm: Synchronous<State, Message>, round: Round<State, Message>): void {
    this.checkForgeries(algorithm, round)
    this.checkLimit(algorithm, round)

    for (const { rule, check } of this.ruleChecks) {
      check.markInForce()
      const broken = rule.broken(round)
      if (broken !== undefined) check.fail(broken)
    }
  }

  /** Checks that the node sends no peer more messages in the next round than a receiver keeps. */
  private checkLimit(
    algorithm: Synchronous<State, Message>,
    { self, nodes, round, next }: Round<State, Message>,
  ): void {
    if (next.length === 0) return
    this.limitCheck.markInForce()

    const limit = algorithm.mostMessages(round + 1)
    const flooded = nodes.find((id) => next.filter(({ to }) => to === id).length > limit)
    if (flooded !== undefined)
      this.limitCheck.fail(
        `in round ${round + 1}, ${self} sends ${flooded} more than the ${limit} messages that it keeps`,
      )
  }

  /** Repeats the round without the traitors' invalid messages, which must give the same state. */
  private checkForgeries(
    algorithm: Synchronous<State, Message>,
    { self, round, before, heard, after }: Round<State, Message>,
  ): void {
    const flaws = heard.map(({ from, message }) => this.run.forgeries.flawOf(from, round, message))
    const valid = heard.filter((_, i) => flaws[i] === undefined)
    if (valid.length === heard.length) return

    this.forgeryCheck.markInForce()
    const expected = algorithm.receive(before, round, valid)
    if (JSON.stringify(after) === JSON.stringify(expected)) return

    const flawNames = [...new Set(flaws.filter((flaw) => flaw !== undefined))].join(', or ')
    this.forgeryCheck.fail(`in round ${round}, ${self} accepts a message with ${flawNames}`)
  }
}
