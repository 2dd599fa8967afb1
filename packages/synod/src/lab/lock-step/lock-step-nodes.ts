import { choose, decodeUtf8, overlay, present, type NodeId, type RandomState } from '../../core/index.ts'
import {
  LockStep,
  type LockStepEnvironment,
  type LockStepMessage,
  type SigningEnvironment,
  type Synchronous,
} from '../../protocols/lock-step/index.ts'
import { jsonCommand, VirtualSignatures } from '../../simulator/index.ts'
import type { LockStepDescription, LockStepSettings } from './lock-step-description.ts'
import type { RoundChecks } from './round-checks.ts'
import { treacherous, type Forgeries, type Strategy } from './traitors.ts'

/** The name of the run's only broadcast. */
const instance = 'simulated'

/** What the nodes of one run share. */
export interface LockStepCast<State, Message> {
  readonly description: LockStepDescription<State, Message>
  readonly nodes: readonly NodeId[]
  readonly settings: LockStepSettings
  readonly checks: RoundChecks<State, Message>
  readonly forgeries: Forgeries<Message>
  /** The source of the traitors' choices. */
  readonly stream: RandomState
}

/**
 * Makes the nodes of one simulated run of a synchronous algorithm. Each runs in `LockStep`, which turns time into
 * rounds. An honest node's rounds are checked. A Byzantine node (a traitor) either changes its messages at random, or
 * follows a strategy that all traitors share.
 */
export class LockStepNodes<State, Message> {
  private readonly cast: LockStepCast<State, Message>
  private readonly signatures = new VirtualSignatures()
  /** The traitors' shared strategy, which is prepared when the first of them is made. */
  private strategy: Strategy<Message> | undefined

  constructor(cast: LockStepCast<State, Message>) {
    this.cast = cast
  }

  make(env: LockStepEnvironment<Message>): LockStep<State, Message> {
    const { description, nodes, settings, checks } = this.cast
    const signing = { self: env.self, ...this.signatures.port(env.self) }
    const algorithm = description.make(signing, nodes, settings)
    if (settings.liars.includes(env.self)) return this.makeTraitor(env, signing, algorithm)

    // Decisions are converted to JSON for the trace.
    const honest = overlay(env, {
      decide: (index, term, command) => {
        const asJson = command && jsonCommand(decodeUtf8(command.bytes))
        env.decide(index, term, asJson)
      },
    } satisfies Partial<typeof env>)
    return this.inLockStep(honest, checks.checked(env.self, algorithm))
  }

  private makeTraitor(
    env: LockStepEnvironment<Message>,
    signing: SigningEnvironment,
    algorithm: Synchronous<State, Message>,
  ): LockStep<State, Message> {
    const { description, settings, forgeries } = this.cast
    const { attack = 'random' } = settings

    const traitor = overlay(env, {
      send: (to, message) => {
        // Traitors announce the instance to some nodes only, so that the others begin as late as possible.
        if (message.type === 'begin') {
          if (env.choose(2) !== 0) env.send(to, message)
          return
        }

        // A strategy has already replaced the algorithm's messages.
        if (attack !== 'random') {
          env.send(to, message)
          return
        }

        const lie = randomLie(description, env, signing, message)
        if (lie !== undefined) env.send(to, lie)
      },
      // A Byzantine node's decision is not checked.
      decide: () => undefined,
    } satisfies Partial<typeof env>)
    if (attack === 'random') return this.inLockStep(traitor, algorithm)

    this.strategy ??= this.prepareStrategy(attack)
    return this.inLockStep(traitor, treacherous(algorithm, env.self, this.strategy, forgeries))
  }

  private prepareStrategy(attack: string): Strategy<Message> {
    const { description, nodes, settings, stream } = this.cast
    const { sender, liars } = settings
    const strategies = description.attacks?.strategies ?? {}
    const known = ['random', ...Object.keys(strategies)].join(', ')
    const prepare = present(strategies[attack], `the attack must be one of ${known}`)

    return prepare({
      nodes,
      sender,
      traitors: liars.filter((id) => nodes.includes(id)),
      honest: nodes.filter((id) => !liars.includes(id)),
      signatures: this.signatures,
      choose: (alternatives) => choose(stream, alternatives),
    })
  }

  private inLockStep(
    env: LockStepEnvironment<Message>,
    algorithm: Synchronous<State, Message>,
  ): LockStep<State, Message> {
    const { nodes, settings } = this.cast
    const { delayMax, driftMax } = settings
    return new LockStep(env, nodes, algorithm, { instance, delayMax, driftMax })
  }
}

/**
 * Randomly drops a message (returns undefined), passes it on, changes its value, or changes its value and its round. A
 * `said` message is one that carries the algorithm's content for a round.
 */
function randomLie<State, Message>(
  { lie, values }: LockStepDescription<State, Message>,
  env: LockStepEnvironment<Message>,
  signing: SigningEnvironment,
  correct: Extract<LockStepMessage<Message>, { type: 'said' }>,
): LockStepMessage<Message> | undefined {
  const value = values[env.choose(values.length)] ?? ''
  switch (env.choose(4)) {
    case 0:
      return undefined
    case 1:
      return correct
    case 2:
      return { ...correct, message: lie(signing, correct.message, value) }
    default:
      return { ...correct, round: 1 + env.choose(3), message: lie(signing, correct.message, value) }
  }
}
