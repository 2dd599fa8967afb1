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

/** Each broadcast has a name, its "instance". A simulated run has only this one. */
const instance = 'simulated'

/** What the nodes of one run share. */
export interface LockStepRunParts<State, Message> {
  /** The algorithm under test. */
  readonly description: LockStepDescription<State, Message>
  readonly nodes: readonly NodeId[]
  /** The run's settings. `liars` lists the traitors (the Byzantine nodes), and `attack` names their strategy. */
  readonly settings: LockStepSettings
  /** Checks each round of the honest nodes. */
  readonly checks: RoundChecks<State, Message>
  /** Remembers which of the traitors' messages are invalid, for the checks. */
  readonly forgeries: Forgeries<Message>
  /** The random numbers for the traitors' strategy. */
  readonly stream: RandomState
}

/**
 * Creates the nodes of one simulated run of a synchronous broadcast algorithm. The algorithm itself knows only rounds.
 * Each node runs it inside `LockStep`, which begins and ends the rounds by a timer. `LockStep` sends two types of
 * message: `begin` announces the broadcast, and `said` carries one of the algorithm's messages for a round.
 *
 * A traitor runs the same code, but its outgoing messages are changed. `overlay(env, methods)` returns an environment
 * in which these methods are replaced.
 */
export class LockStepNodes<State, Message> {
  private readonly parts: LockStepRunParts<State, Message>
  private readonly signatures = new VirtualSignatures()
  /** The traitors' shared strategy, which is prepared when the first of them is created. */
  private strategy: Strategy<Message> | undefined

  constructor(parts: LockStepRunParts<State, Message>) {
    this.parts = parts
  }

  /** Creates the process of the node `env.self`. */
  make(env: LockStepEnvironment<Message>): LockStep<State, Message> {
    const { description, nodes, settings } = this.parts
    const signing = { self: env.self, ...this.signatures.port(env.self) }
    const algorithm = description.make(signing, nodes, settings)

    const isTraitor = settings.liars.includes(env.self)
    return isTraitor ? this.makeTraitor(env, signing, algorithm) : this.makeHonest(env, algorithm)
  }

  private makeHonest(
    env: LockStepEnvironment<Message>,
    algorithm: Synchronous<State, Message>,
  ): LockStep<State, Message> {
    // The algorithm decides plain text, but the simulator's trace expects JSON.
    const honestEnv = overlay(env, {
      decide: (index, term, command) => {
        const asJson = command && jsonCommand(decodeUtf8(command.bytes))
        env.decide(index, term, asJson)
      },
    } satisfies Partial<typeof env>)
    return this.inLockStep(honestEnv, this.parts.checks.checked(env.self, algorithm))
  }

  /**
   * A traitor lies in one of two ways:
   *
   * - In the `random` attack, it runs the correct algorithm, and its environment corrupts the messages as they are
   *   sent.
   * - In any other attack, `treacherous` wraps the algorithm, and lets a strategy that all traitors share choose the
   *   messages. The environment sends those unchanged.
   */
  private makeTraitor(
    env: LockStepEnvironment<Message>,
    signing: SigningEnvironment,
    algorithm: Synchronous<State, Message>,
  ): LockStep<State, Message> {
    const { description, settings, forgeries } = this.parts
    const { attack = 'random' } = settings

    const traitorEnv = overlay(env, {
      send: (to, message) => {
        if (message.type === 'begin') {
          // Announce the broadcast to only half of the nodes, so that the others begin as late as possible.
          if (env.choose(2) !== 0) env.send(to, message)
        } else if (attack === 'random') {
          const lie = randomLie(description, env, signing, message)
          if (lie !== undefined) env.send(to, lie)
        } else {
          // The strategy has produced this message, so it is already a lie.
          env.send(to, message)
        }
      },
      // A traitor's decision is not checked, so it is not reported.
      decide: () => undefined,
    } satisfies Partial<typeof env>)
    if (attack === 'random') return this.inLockStep(traitorEnv, algorithm)

    this.strategy ??= this.prepareStrategy(attack)
    return this.inLockStep(traitorEnv, treacherous(algorithm, env.self, this.strategy, forgeries))
  }

  private prepareStrategy(attack: string): Strategy<Message> {
    const { description, nodes, settings, stream } = this.parts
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
    const { nodes, settings } = this.parts
    const { delayMax, driftMax } = settings
    return new LockStep(env, nodes, algorithm, { instance, delayMax, driftMax })
  }
}

/** Returns what a traitor sends instead of a correct message, or undefined if it sends nothing. */
function randomLie<State, Message>(
  { lie, values }: LockStepDescription<State, Message>,
  env: LockStepEnvironment<Message>,
  signing: SigningEnvironment,
  correct: Extract<LockStepMessage<Message>, { type: 'said' }>,
): LockStepMessage<Message> | undefined {
  const value = values[env.choose(values.length)] ?? ''
  switch (env.choose(4)) {
    case 0:
      // Drop the message.
      return undefined
    case 1:
      // Tell the truth.
      return correct
    case 2:
      // Change the value.
      return { ...correct, message: lie(signing, correct.message, value) }
    default:
      // Change the value, and claim that the message belongs to one of the rounds 1 to 3.
      return { ...correct, round: 1 + env.choose(3), message: lie(signing, correct.message, value) }
  }
}
