import { ActorSpace, describeModel, integer, replay, toggle } from '../../../explorer/index.ts'
import type { Explorable, Finding } from '../../../explorer/index.ts'
import { Draws, invariantsOf, valueText, VirtualSignatures, type AnyDescription } from '../../../simulator/index.ts'
import { nodeNames } from '../../simulation/node-names.ts'
import { choicesMax, HostedProtocol, type HostEnvironment } from './hosted-protocol.ts'
import { pickInputs } from './inputs.ts'
import { participantsOf, pastOf, type ExploredNode, type Past } from './past.ts'
import { propertiesOf, violationIn } from './properties.ts'

interface DescribedBounds {
  readonly nodes: number
  readonly inputs: number
  readonly timeouts: number
  readonly crashes: number
  readonly duplicates: number
  readonly lateDisk: boolean
}

const nodesMax = 7

/**
 * Returns the model for `synod explore FILE`. The file holds a user's own protocol, in the description that was written
 * for the simulator. The invariants in `skipped` are not checked.
 */
export function describedModel(description: AnyDescription, skipped: readonly string[] = []): Explorable {
  const { name, byzantine, sizes = [byzantine === undefined ? 3 : 4], faults = ['crash'] } = description

  // The default size is the smallest of the description's that has at least three nodes, or else its largest.
  const size = Math.min(nodesMax, Math.max(...sizes), ...sizes.filter((nodes) => nodes >= 3))
  const mayCrash = faults.some((type) => ['crash', 'powerCut', 'blackout'].includes(type))

  return describeModel<DescribedBounds>({
    name,
    description: 'Your own protocol, from the file that `synod simulate` runs',
    bounds: {
      nodes: integer('Number of nodes', size, 1, nodesMax),
      inputs: integer('Number of client inputs or requests, each made once at any node', 2, 0, 8),
      timeouts: integer('Total number of timeouts, of all timers and nodes', 2, 0, 99),
      crashes: integer('Total number of crashes', mayCrash ? 1 : 0, 0, 9),
      duplicates: integer('Number of messages that are delivered twice', 0, 0, 9),
      lateDisk: toggle('1 makes each disk sync a separate event, so that a crash can lose records'),
    },
    space: (bounds) => new DescribedSpace(description, bounds, skipped),
  })
}

/** The state space of a user's protocol. Each node is a `HostedProtocol`, and the run's history is a `Past`. */
export class DescribedSpace extends ActorSpace<HostedProtocol, HostEnvironment, Past> {
  private readonly description: AnyDescription
  /** What the search does not cover, for its report. */
  private readonly omissions: ReadonlySet<string>

  constructor(description: AnyDescription, bounds: DescribedBounds, skipped: readonly string[]) {
    const { timeouts, crashes, duplicates } = bounds
    const nodes = nodeNames(bounds.nodes)
    // The search uses one set of settings, always those of seed 1.
    const settings = description.settings?.(new Draws(1).for('settings'), nodes) ?? null
    const signatures = new VirtualSignatures()
    const inputs = pickInputs(description, bounds.inputs).map((input) => ({
      name: `${input.method} ${valueText(input.argument)}`,
      call: (node: HostedProtocol) => node.ask(input),
    }))

    const omissions = new Set<string>()
    if (inputs.length > 0) omissions.add(`inputs other than: ${inputs.map(({ name }) => name).join('; ')}`)
    if (settings !== null) omissions.add(`settings other than: ${valueText(settings)}`)
    if (description.byzantine !== undefined) omissions.add('Byzantine nodes')
    for (const name of skipped)
      omissions.add(`the invariant "${name}", which works only if it sees every event of a run`)
    omissions.add('liveness, and anything that an invariant remembers from earlier states (the simulator checks both)')

    super({
      nodes,
      make: (env, self) =>
        new HostedProtocol(env, {
          make: (userEnv) => description.make(userEnv, nodes, settings, signatures.port(self)),
          inputCount: inputs.length,
          lateDisk: bounds.lateDisk,
          onLargeChoice: () => omissions.add(`results of choose(n) other than 0 and n - 1, for n above ${choicesMax}`),
        }),
      // The methods of the environment whose calls are recorded in the history.
      abilities: ['started', 'asked', 'respond'],
      // The messages in flight have no order.
      network: 'set',
      sync: bounds.lateDisk ? 'event' : 'at once',
      recovers: description.recovers ?? true,
      history: pastOf(nodes, description.requests !== undefined),
      ...propertiesOf(description, skipped),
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
   * Whether a reported violation is false. The search shows an invariant one state at a time, which misleads one that
   * remembers earlier events. This replays the whole path for it, as the simulator would.
   */
  isFalseAlarm({ property, start, path }: Finding): boolean {
    const invariant = invariantsOf(this.description).find(({ name }) => name === property)
    const isStep = this.properties.some(({ name, builtIn }) => name === property && builtIn === true)
    const { state: first } = replay(this, start.number, [])
    // Only a user's invariant that was checked on single states can be misled.
    if (invariant === undefined || isStep || first === undefined) return false

    const states = [this.participants(first)]
    replay(this, start.number, path, (state) => {
      states.push(this.participants(state))
    })
    return violationIn(invariant, states) === undefined
  }
}
