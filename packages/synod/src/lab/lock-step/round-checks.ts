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
  /** The node's state before it has received this round's messages. */
  readonly before: State
  /** The messages that the node has received in this round. */
  readonly heard: readonly Incoming<Message>[]
  /** The part of `heard` that honest nodes have sent. */
  readonly fromHonest: readonly Incoming<Message>[]
  /** The node's state after it has received them. */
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
  /** The Byzantine nodes. */
  readonly liars: readonly NodeId[]
  readonly rules: readonly RoundRule<State, Message>[]
  /** Knows which of the Byzantine nodes' messages are invalid, and why. That reason is the message's "flaw". */
  readonly forgeries: Forgeries<Message>
}

/**
 * Checks three things in each round of an honest node, in a simulated run of a synchronous algorithm:
 *
 * - Invalid messages have no effect.
 * - The node sends no peer more messages than a receiver keeps from one sender.
 * - The algorithm's own rules hold.
 *
 * `markInForce` tells the simulator that a check was really put to the test, so that it can report those that never
 * are.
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

  /** Wraps a node's algorithm, so that each call of `receive` is checked. Its behavior is unchanged. */
  checked(self: NodeId, algorithm: Synchronous<State, Message>): Synchronous<State, Message> {
    const { nodes, liars } = this.run
    const { rounds } = algorithm

    return overlay(algorithm, {
      receive: (before: State, round: number, heard: readonly Incoming<Message>[]) => {
        const after = algorithm.receive(before, round, heard)
        // `send` only computes the messages from a state, so calling it here sends nothing.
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

  /** Checks that the node would have reached the same state if the invalid messages had not arrived. */
  private checkForgeries(
    algorithm: Synchronous<State, Message>,
    { self, round, before, heard, after }: Round<State, Message>,
  ): void {
    const judged = heard.map((incoming) => ({
      incoming,
      flaw: this.run.forgeries.flawOf(incoming.from, round, incoming.message),
    }))
    const valid = judged.filter(({ flaw }) => flaw === undefined).map(({ incoming }) => incoming)
    if (valid.length === heard.length) return

    this.forgeryCheck.markInForce()
    const expected = algorithm.receive(before, round, valid)
    if (JSON.stringify(after) === JSON.stringify(expected)) return

    const flawNames = [...new Set(judged.flatMap(({ flaw }) => flaw ?? []))].join(', or ')
    this.forgeryCheck.fail(`in round ${round}, ${self} accepts a message with ${flawNames}`)
  }
}
