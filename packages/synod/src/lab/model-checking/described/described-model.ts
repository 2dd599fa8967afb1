import { ActorSpace, describeModel, integer, replay, toggle } from '../../../explorer/index.ts'
import type { Explorable, Finding } from '../../../explorer/index.ts'
import { Draws, invariantsOf, valueText, VirtualSignatures, type AnyDescription } from '../../../simulator/index.ts'
import { nodeNames } from '../../simulation/node-names.ts'
import { unguarded, type Guard } from './guard.ts'
import { choicesMax, HostedProtocol, type HostEnvironment } from './hosted-protocol.ts'
import { inputsMax, pickInputs, readInputs } from './inputs.ts'
import { participantsOf, pastOf, type ExploredNode, type Past } from './past.ts'
import { propertiesOf, violationIn } from './properties.ts'

// A user describes a protocol once, for the simulator, which tries random runs. This file gives the same description to
// the model checker, which searches all runs within small bounds.

/** The limits of a search. `describedModel` has the help text of each. */
interface DescribedBounds {
  readonly nodes: number
  readonly inputs: number
  readonly timeouts: number
  readonly crashes: number
  readonly duplicates: number
  readonly lateDisk: boolean
}

const nodesMax = 7

interface DescribedOptions {
  /** The names of the user's invariants that are not to be checked. */
  readonly skipped?: readonly string[]
  /** The inputs to try, each as `{ methodName: argument }`. By default, they come from the description's generators. */
  readonly inputList?: readonly unknown[] | undefined
  /** Wraps each call of a handler, an invariant or a coverage goal. */
  readonly guard?: Guard
}

/** Returns the model for `synod explore FILE`. */
export function describedModel(description: AnyDescription, options: DescribedOptions = {}): Explorable {
  const { name, byzantine, sizes = [byzantine === undefined ? 3 : 4], faults = ['crash'] } = description

  // `sizes` are the cluster sizes that the protocol supports. A search is cheapest with few nodes, so the default is
  // the smallest size of at least three: [1, 3, 5] gives 3. If there is none, it is the largest size: [1, 2] gives 2.
  const largestSize = Math.max(...sizes)
  const sizesFromThree = sizes.filter((nodes) => nodes >= 3)
  const defaultSize = Math.min(nodesMax, largestSize, ...sizesFromThree)

  const mayCrash = faults.some((type) => ['crash', 'powerCut', 'blackout'].includes(type))
  // A list that is too long is refused with its own message, when the space is built.
  const inputCount = Math.min(options.inputList?.length ?? 2, inputsMax)

  return describeModel<DescribedBounds>({
    name,
    description: 'Your own protocol, from the file that `synod simulate` runs',
    bounds: {
      nodes: integer('Number of nodes', defaultSize, 1, nodesMax),
      inputs: integer('Number of client inputs or requests, each made once at any node', inputCount, 0, inputsMax),
      timeouts: integer('Total number of timeouts, of all timers and nodes', 2, 0, 99),
      crashes: integer('Total number of crashes', mayCrash ? 1 : 0, 0, 9),
      duplicates: integer('Number of messages that are delivered twice', 0, 0, 9),
      lateDisk: toggle('1 makes each disk sync a separate event, so that a crash can lose records'),
    },
    space: (bounds) => new DescribedSpace(description, bounds, options),
  })
}

/**
 * The state space of a user's protocol. The base class explores the events of nodes that exchange messages. Each node
 * is the user's protocol in a wrapper (`HostedProtocol`). Each state also has a history (`Past`) of the inputs,
 * decisions and responses that led to it.
 */
export class DescribedSpace extends ActorSpace<HostedProtocol, HostEnvironment, Past> {
  private readonly description: AnyDescription
  /** What the search does not cover, for its report. */
  private readonly omissions: ReadonlySet<string>

  constructor(description: AnyDescription, bounds: DescribedBounds, options: DescribedOptions) {
    const { skipped = [], inputList, guard = unguarded } = options
    const { timeouts, crashes, duplicates } = bounds
    const nodes = nodeNames(bounds.nodes)
    // The simulator draws new settings for each run. The search needs a single set, and takes the one of seed 1.
    const settings = description.settings?.(new Draws(1).for('settings'), nodes) ?? null
    // Simulated signatures, for a protocol that signs its messages. `port(id)` signs as that node.
    const signatures = new VirtualSignatures()
    // The client inputs, such as proposals. The search may give each to any node, at any time.
    const chosen = inputList === undefined ? pickInputs(description, bounds.inputs) : readInputs(description, inputList)
    const inputs = chosen.map((input) => ({
      name: `${input.method} ${valueText(input.argument)}`,
      call: (node: HostedProtocol) => node.ask(input),
    }))

    // The search itself may add one more omission, through `onLargeChoice` below.
    const omissions = new Set<string>()
    if (inputs.length > 0) omissions.add(`inputs other than: ${inputs.map(({ name }) => name).join('; ')}`)
    if (settings !== null) omissions.add(`settings other than: ${valueText(settings)}`)
    if (description.byzantine !== undefined) omissions.add('Byzantine nodes')
    for (const name of skipped)
      omissions.add(`the invariant "${name}", which works only if it sees every event of a run`)
    omissions.add('liveness, and anything that an invariant remembers from earlier states (the simulator checks both)')

    super({
      nodes,
      // The search creates a wrapper for each node, and the wrapper creates the user's protocol.
      make: (env, self) =>
        new HostedProtocol(env, {
          make: (userEnv) => description.make(userEnv, nodes, settings, signatures.port(self)),
          inputCount: inputs.length,
          lateDisk: bounds.lateDisk,
          guard,
          // A protocol draws random numbers with `choose(n)`. For a large n, only the two extremes are tried.
          onLargeChoice: () => omissions.add(`results of choose(n) other than 0 and n - 1, for n above ${choicesMax}`),
        }),
      // `HostedProtocol` calls these extra methods of its environment, and each call is recorded in the history.
      abilities: ['started', 'asked', 'respond'],
      // The messages in flight have no order, and identical ones are merged.
      network: 'set',
      sync: bounds.lateDisk ? 'event' : 'at once',
      recovers: description.recovers ?? true,
      // What the history records, and which properties are checked: the user's invariants and coverage goals.
      history: pastOf(nodes, description.requests !== undefined),
      ...propertiesOf(description, skipped, guard),
      // `otherTimeouts` limits the timers that have no limit of their own, which here is all of them.
      bounds: { otherTimeouts: timeouts, crashes, duplicates, inputs },
    })
    this.description = description
    this.omissions = omissions
  }

  override leftOut(): readonly string[] {
    return [...super.leftOut(), ...this.omissions]
  }

  /** Decodes a state into the nodes that the user's invariants expect. */
  participants(state: Int32Array): readonly ExploredNode[] {
    const { nodes, history } = this.scene(state)
    return participantsOf({ nodes, history: history as Past })
  }

  /**
   * Whether a reported violation is a false alarm. The search checks an invariant on each state in isolation. An
   * invariant that remembers earlier events, such as "a node decides only a value that I saw proposed", can then fail
   * wrongly. So this method checks it again on all states that lead to the violation, in order, as the simulator would.
   *
   * `property` names the violated property, and `path` has the events from the initial state `start` to the violation.
   */
  isFalseAlarm({ property, start, path }: Finding): boolean {
    const userInvariant = invariantsOf(this.description).find(({ name }) => name === property)
    // Some invariants compare a node before and after one event. The space checks those itself, with both states, and
    // marks them as `builtIn`.
    const comparesTwoStates = this.properties.some(({ name, builtIn }) => name === property && builtIn === true)
    // Replaying an empty path gives the initial state, or undefined if there is none with this number.
    const { state: initialState } = replay(this, start.number, [])

    // Only one of the user's invariants can raise a false alarm, and only if it was checked on single states.
    if (userInvariant === undefined || comparesTwoStates || initialState === undefined) return false

    // `replay` calls back with the state after each event of the path.
    const states = [this.participants(initialState)]
    replay(this, start.number, path, (state) => {
      states.push(this.participants(state))
    })
    return violationIn(userInvariant, states) === undefined
  }
}
