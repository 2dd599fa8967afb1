import { overlay, type Command, type Milliseconds, type NodeId, type Protocol } from '../../core/index.ts'
import {
  describeProtocol,
  type CheckContext,
  type Participant,
  type ParticipantEnvironment,
  type ParticipantNode,
  type Plan,
  type ProtocolDescription,
  type Responds,
  type Subject,
} from '../../simulator/index.ts'

/**
 * Watches what enters and leaves one simulated node, from a start to the next crash, and checks that each output
 * follows from the inputs. A broken rule is thus found at the step that breaks it. Otherwise it would be noticed only
 * in the rare run in which it makes two nodes disagree.
 *
 * A referee keeps its own notes, and never reads the node's state.
 */
export interface Referee<Message, Durable> {
  /** Called for each record that the node reads from its disk before it starts. */
  restored?(record: Durable): void
  /** Called after the protocol's `start` has returned. */
  started?(): void
  /** Called before the protocol handles the message. */
  received?(message: Message, from: NodeId): void
  sent?(message: Message, to: NodeId): void
  persisted?(record: Durable): void
  decided?(command: Command | undefined): void
  /** Called with the result of each `env.choose`. */
  chose?(result: number): void
  /** Called for each `env.setTimer`, with the time on the node's clock and the shortest delay. */
  armed?(now: Milliseconds, delay: Milliseconds): void
}

/** Creates new referees for a node, each time that it starts. */
export type RefereesOf<Message, Durable> = (id: NodeId) => readonly Referee<Message, Durable>[]

type Environment<Message, Durable> = ParticipantEnvironment<Message, Durable> & Responds

/**
 * Like `describeProtocol`, this turns a protocol's description into a system for the simulator to test, but gives each
 * node referees. `prepare` is called once per run. It declares the referees' checks, and returns their factory.
 */
export function describeWithReferees<P extends Protocol<unknown, Message, Durable>, Message, Durable>(
  description: ProtocolDescription<P, Message, Durable>,
  prepare: (plan: Plan, context: CheckContext) => RefereesOf<Message, Durable>,
): Subject<Participant<P, Message, Durable>, ParticipantNode<P['state']>> {
  return {
    ...describeProtocol(description),
    // `play` creates the run for a plan. The referees belong to one run, so the description is extended only here.
    play(plan, stage) {
      const refereed = withReferees(description, prepare(plan, stage))
      return describeProtocol(refereed).play(plan, stage)
    },
  }
}

/** Returns a description whose nodes report to their referees. */
export function withReferees<P extends Protocol<unknown, Message, Durable>, Message, Durable>(
  description: ProtocolDescription<P, Message, Durable>,
  refereesOf: RefereesOf<Message, Durable>,
): ProtocolDescription<P, Message, Durable> {
  return {
    ...description,
    make(env, nodes, settings, signer) {
      const referees = refereesOf(env.self)
      const protocol = description.make(reportingOutputs(env, referees), nodes, settings, signer)
      reportInputs(protocol, referees)
      return protocol
    },
  }
}

/** Wraps a node's environment, so that the referees see each of its outputs. */
function reportingOutputs<Message, Durable>(
  env: Environment<Message, Durable>,
  referees: readonly Referee<Message, Durable>[],
): Environment<Message, Durable> {
  return overlay(env, {
    send(to, message) {
      for (const referee of referees) referee.sent?.(message, to)
      env.send(to, message)
    },
    sendAhead(to, message, deferrable) {
      for (const referee of referees) referee.sent?.(message, to)
      env.sendAhead(to, message, deferrable)
    },
    persist(record) {
      for (const referee of referees) referee.persisted?.(record)
      env.persist(record)
    },
    decide(index, term, command) {
      for (const referee of referees) referee.decided?.(command)
      env.decide(index, term, command)
    },
    choose(alternatives) {
      const result = env.choose(alternatives)
      for (const referee of referees) referee.chose?.(result)
      return result
    },
    setTimer(timer, min, max) {
      for (const referee of referees) referee.armed?.(env.now(), min)
      env.setTimer(timer, min, max)
    },
  } satisfies Partial<typeof env>)
}

/**
 * Makes the referees see a node's inputs. It replaces the handlers in place, so that the protocol keeps its class and
 * its input methods.
 */
function reportInputs<Message, Durable>(
  protocol: Protocol<unknown, Message, Durable>,
  referees: readonly Referee<Message, Durable>[],
): void {
  const restore = protocol.restore.bind(protocol)
  protocol.restore = (record) => {
    for (const referee of referees) referee.restored?.(record)
    restore(record)
  }

  const start = protocol.start.bind(protocol)
  protocol.start = () => {
    start()
    for (const referee of referees) referee.started?.()
  }

  const receive = protocol.receive.bind(protocol)
  protocol.receive = (message, from) => {
    for (const referee of referees) referee.received?.(message, from)
    receive(message, from)
  }
}
