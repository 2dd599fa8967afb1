import { aBoolean, aFunction, anArray, anIntegerFrom, anObject, aPositiveNumber, aString } from '../core/index.ts'
import { checkOptions, checkReleasedOptions, checkSpelling, checkValue, oneOf, type Rules } from '../core/index.ts'
import {
  majority,
  notPromise,
  present,
  type Codec,
  type Invariant,
  type Milliseconds,
  type NodeId,
  type Ports,
  type Protocol,
  type RandomState,
  type Signs,
} from '../core/index.ts'
import { admitAll, type ParticipantEnvironment } from '../participant/index.ts'
import {
  byzantineNode,
  byzantineSettings,
  drawByzantine,
  type ByzantineFaults,
  type ByzantineSettings,
} from './byzantine.ts'
import { agreement, consensusInvariants, integrity } from './consensus-invariants.ts'
import { FaultOverlap } from './fault-overlap.ts'
import { pick } from './plan/draws.ts'
import type { FaultType } from './plan/faults.ts'
import { jsonCodec } from './json-codec.ts'
import { ObservedParticipant, type ParticipantNode } from './observed-participant.ts'
import type { Json, Plan } from './plan/plan.ts'
import { SimulatedParticipant } from './simulated-participant.ts'
import type { Answer, RunContext, Situation, Subject, SubjectRun } from './subject.ts'
import { faultTypes } from './swarm.ts'
import { VirtualSignatures } from './virtual/virtual-signatures.ts'

/** The methods of a protocol that take one argument, except for those that every protocol has. */
type InputMethod<P> = {
  [M in keyof P]: P[M] extends (argument: never) => unknown ? M : never
}[Exclude<keyof P, keyof Protocol<unknown, unknown, unknown>>]

/** Describes a user's protocol to the simulator. Only `name` and `make` are required. */
export interface ProtocolDescription<P extends Protocol<unknown, Message, Durable>, Message, Durable> {
  /** The protocol's name. It is stored in replay files, and is part of their default file names. */
  readonly name: string
  /**
   * Creates one participant. It is called at each start of a node, and again for the copy that tracks the durable
   * state. Annotate its parameters: the other types are inferred from them. `signer` provides signatures that no other
   * node can forge.
   */
  readonly make: (
    env: ParticipantEnvironment<Message, Durable>,
    nodes: readonly NodeId[],
    settings: Json,
    signer: Signs,
  ) => P
  /** Encodes messages and records. Default: `jsonCodec()`, which requires plain JSON values. */
  readonly codec?: Codec<Message, Durable>
  /**
   * The cluster sizes to choose from, each entry with equal probability. Default: `[3, 3, 4, 5]`, or `[4, 4, 5, 7]` if
   * `byzantine` is set.
   */
  readonly sizes?: readonly number[]
  /**
   * The time scale in milliseconds. Set it close to your timeouts, so that faults last long enough to trigger them.
   * Default: 1,000.
   */
  readonly pace?: Milliseconds
  /**
   * The methods that simulated clients call, each with a function that generates a random argument. A method may return
   * false to reject the call. After the faults end, each node of the core gets one more call.
   */
  readonly inputs?: {
    readonly [M in InputMethod<P>]?: (stream: RandomState) => P[M] extends (argument: infer A) => unknown ? A : never
  }
  /**
   * Set this if the protocol makes a single decision. The first input then comes close to the start of a fault, instead
   * of long before it. Default: false.
   */
  readonly decidesOnce?: boolean
  /** Generates random settings for a run. They are stored in the plan, and passed to `make`. Default: null. */
  readonly settings?: (stream: RandomState, nodes: readonly NodeId[]) => Json
  /**
   * The invariants to check after every event. Default: `consensusInvariants`, but without `validity` if `byzantine` is
   * set.
   */
  readonly invariants?: readonly Invariant<ParticipantNode<P['state']>>[]
  /** Coverage goals: states that at least some runs should reach. Default: none. */
  readonly situations?: readonly Situation<ParticipantNode<P['state']>>[]
  /**
   * The size of the core, the group of healed nodes that must make progress in the liveness check. `'all that work'`
   * includes every running honest node. Default: a majority, or all but the tolerated number if `byzantine` is set.
   */
  readonly quorum?: ((nodes: number, settings: Json) => number) | 'all that work'
  /**
   * Lets the simulator turn some nodes into Byzantine ones. Invariants, coverage goals and the liveness check see only
   * the honest nodes. Default: none.
   */
  readonly byzantine?: ByzantineFaults<NoInfer<Message>>
  /** Returns the nodes for which your own `make` builds a faulty participant. They are never in the core. Default: none. */
  readonly liars?: (settings: Json) => readonly NodeId[]
  /** Returns whether the core has made progress. Default: every node of the core has decided. */
  readonly settled?: (core: readonly ParticipantNode<P['state']>[]) => boolean
  /**
   * Set this to false for a crash-stop protocol: crashed nodes never return, and disk faults are not injected. Default:
   * true.
   */
  readonly recovers?: boolean
  /** Limits the faults to the types that the protocol tolerates. Default: all types, except the loss of synced data. */
  readonly faults?: readonly FaultType[]
}

/** Turns a protocol class into a `Subject`, which you can pass to `drawPlan`, `simulate` and `shrink`. */
export function describeProtocol<P extends Protocol<unknown, Message, Durable>, Message, Durable>(
  description: ProtocolDescription<P, Message, Durable>,
): Subject<SimulatedParticipant<P, Message, Durable>, ParticipantNode<P['state']>> {
  checkDescription(description)
  const { byzantine } = description
  return {
    name: description.name,
    sizes: description.sizes ?? (byzantine === undefined ? [3, 3, 4, 5] : [4, 4, 5, 7]),
    pace: description.pace ?? 1000,
    durable: description.recovers ?? true,
    decidesOnce: description.decidesOnce ?? false,
    ...(description.faults !== undefined && { faults: description.faults }),
    // No protocol survives the silent loss of synced data, and nothing here would report such a loss to it.
    frail: () => 0,
    settings: (stream, nodes) => {
      const protocol = description.settings?.(stream, nodes) ?? null
      return byzantine === undefined ? protocol : { byzantine: drawByzantine(byzantine, stream, nodes), protocol }
    },
    ...(byzantine !== undefined && {
      tolerates: ({ nodes, settings }) => {
        const faulty = byzantineSettings(byzantine, settings).byzantine
        return nodes.filter((id) => id in faulty).length <= byzantine.tolerates(nodes.length)
      },
    }),
    operation: (stream) => drawInput(description, stream),
    play: (plan, stage) => new ParticipantRun(description, plan, stage),
  }
}

const rules: Rules<ProtocolDescription<Protocol<unknown, unknown, unknown>, unknown, unknown>> = {
  name: aString,
  make: aFunction,
  codec: anObject,
  sizes: {
    expected: 'an array of cluster sizes, such as [3, 5]',
    accepts: (value) => Array.isArray(value) && value.length > 0 && value.every(anIntegerFrom(1).accepts),
  },
  pace: aPositiveNumber,
  inputs: anObject,
  decidesOnce: aBoolean,
  settings: aFunction,
  invariants: anArray,
  situations: anArray,
  quorum: {
    expected: 'a function such as (nodes) => nodes - 1, or "all that work"',
    accepts: (value) => typeof value === 'function' || value === 'all that work',
  },
  byzantine: { ...anObject, expected: 'an object such as { tolerates: (nodes) => Math.floor((nodes - 1) / 3) }' },
  liars: aFunction,
  settled: aFunction,
  recovers: aBoolean,
  faults: anArray,
}

const byzantineRules: Rules<ByzantineFaults<unknown>> = { tolerates: aFunction, forge: aFunction }

function checkDescription<P extends Protocol<unknown, Message, Durable>, Message, Durable>(
  description: ProtocolDescription<P, Message, Durable>,
): void {
  checkSpelling('describeProtocol', description, ['inputs', 'invariants', 'situations', 'settled', 'byzantine'])
  checkReleasedOptions('describeProtocol', description, rules, { properties: 'use `invariants`' })
  const { faults = [], invariants = [], situations = [], inputs = {}, byzantine } = description
  for (const name of ['name', 'make'] as const)
    checkValue(`describeProtocol: \`${name}\``, description[name], rules[name])
  for (const fault of faults) checkValue('describeProtocol: each of `faults`', fault, oneOf(...faultTypes))
  for (const [method, draw] of Object.entries(inputs))
    checkValue(`describeProtocol: \`inputs.${method}\``, draw, aFunction)
  if (byzantine !== undefined) {
    checkOptions('`byzantine`', byzantine, byzantineRules)
    checkValue('`byzantine`: `tolerates`', byzantine.tolerates, aFunction)
  }
  for (const { name, watch } of [...invariants, ...situations]) {
    if (typeof watch !== 'function')
      throw new TypeError(`"${name}" needs the function \`watch\`, as in \`watch: () => (node, nodes) => …\``)
  }
}

/** The production code that calls these handlers ignores their results, so their declarations are checked instead. */
function withSynchronousHandlers<P extends Protocol<unknown, never, never>>(protocol: P): P {
  for (const handler of ['restore', 'start', 'receive', 'timeout'] as const) {
    if (Object.prototype.toString.call(protocol[handler]) === '[object AsyncFunction]')
      throw new TypeError(
        `the handler "${handler}" is async: it must be synchronous, so remove \`async\` and \`await\``,
      )
  }
  return protocol
}

type Draw = (stream: RandomState) => Json

function inputsOf<P extends Protocol<unknown, Message, Durable>, Message, Durable>(
  description: ProtocolDescription<P, Message, Durable>,
): ReadonlyMap<string, Draw> {
  return new Map(Object.entries<unknown>(description.inputs ?? {}) as [string, Draw][])
}

/** Generates an input as a method and its argument, such as `{ "propose": 7 }`. It is empty if there are no inputs. */
function drawInput<P extends Protocol<unknown, Message, Durable>, Message, Durable>(
  description: ProtocolDescription<P, Message, Durable>,
  stream: RandomState,
): Json {
  const inputs = inputsOf(description)
  if (inputs.size === 0) return {}
  const [method, argument] = pick(stream, [...inputs])
  return { [method]: argument(stream) }
}

/** The journal is never compacted, because a protocol that decides once writes little. */
const segmentBytes = 64 * 1024

/** One run of a described protocol. */
class ParticipantRun<P extends Protocol<unknown, Message, Durable>, Message, Durable> implements SubjectRun<
  SimulatedParticipant<P, Message, Durable>,
  ParticipantNode<P['state']>
> {
  readonly invariants: readonly Invariant<ParticipantNode<P['state']>>[]
  readonly situations: readonly Situation<ParticipantNode<P['state']>>[]
  private readonly description: ProtocolDescription<P, Message, Durable>
  private readonly plan: Plan
  private readonly stage: RunContext<SimulatedParticipant<P, Message, Durable>>
  private readonly codec: Codec<Message, Durable>
  private readonly observed = new Map<NodeId, ObservedParticipant<P, Message, Durable>>()
  private checkedSettings: ByzantineSettings | undefined
  private readonly signatures = new VirtualSignatures()
  private readonly overlap: FaultOverlap<SimulatedParticipant<P, Message, Durable>>
  /** The nodes of the core that got one more input. */
  private readonly asked = new Set<NodeId>()

  constructor(
    description: ProtocolDescription<P, Message, Durable>,
    plan: Plan,
    stage: RunContext<SimulatedParticipant<P, Message, Durable>>,
  ) {
    this.description = description
    this.plan = plan
    this.stage = stage
    this.codec = description.codec ?? jsonCodec()
    const { byzantine } = description
    this.overlap = new FaultOverlap(stage.world)
    // A Byzantine node may propose a value that no client gave it.
    this.invariants = description.invariants ?? (byzantine === undefined ? consensusInvariants : [agreement, integrity])
    this.situations = description.situations ?? []
  }

  /** Checked when the first node starts, so that invalid settings are reported as a violation. */
  private get settings(): ByzantineSettings {
    const { byzantine } = this.description
    const { settings } = this.plan
    return (this.checkedSettings ??=
      byzantine === undefined ? { byzantine: {}, protocol: settings as Json } : byzantineSettings(byzantine, settings))
  }

  member(id: NodeId, ports: Ports, diskId: string): SimulatedParticipant<P, Message, Durable> {
    const { codec, plan, description } = this
    const make = (env: ParticipantEnvironment<Message, Durable>): P => this.make(env)
    const known = this.observed.get(id)
    const observed =
      known ??
      new ObservedParticipant(id, make, codec, () => (this.isHonest(id) ? this.overlap.newDecision() : undefined))
    this.observed.set(id, observed)
    observed.log = ports.log
    const { world } = this.stage
    const node = world.node(id)
    const { life } = node
    const parts = {
      id,
      ports,
      contacts: Object.fromEntries(plan.nodes.map((each) => [each, ''])),
      admission: admitAll(diskId),
      make,
      codec,
      segmentBytes,
      alive: () => node.lives(life),
      goOn: () => world.schedule.goOn(),
    }
    const over = known !== undefined && description.recovers === false
    return new SimulatedParticipant<P, Message, Durable>(parts, observed, over)
  }

  private make(env: ParticipantEnvironment<Message, Durable>): P {
    const { description, plan, settings } = this
    const signer = this.signatures.port(env.self)
    const make = (own: typeof env): P =>
      withSynchronousHandlers(description.make(own, plan.nodes, settings.protocol, signer))
    const attack = settings.byzantine[env.self]
    if (attack === undefined) return make(env)
    const { world } = this.stage
    const stream = world.draws.for(`attack of ${env.self} in life ${world.node(env.self).life}`)
    const forge = description.byzantine?.forge
    return byzantineNode<P, Message, Durable>({
      attack,
      env,
      nodes: plan.nodes,
      make,
      forge: forge && ((message) => forge(message, stream, signer)),
      inputs: inputsOf(description),
      stream,
    })
  }

  private isHonest(id: NodeId): boolean {
    const { byzantine, protocol } = this.settings
    return !(id in byzantine) && this.description.liars?.(protocol).includes(id) !== true
  }

  node(id: NodeId): ParticipantNode<P['state']> | undefined {
    if (id in this.settings.byzantine) return undefined
    const observed = this.observed.get(id)
    return observed === undefined || observed.incarnation === 0 ? undefined : observed
  }

  submit(id: NodeId, _client: string, operation: Json, answer: (how: Answer) => void): void {
    const { member } = this.stage.world.node(id)
    const inputs = inputsOf(this.description)
    let taken = true
    for (const [method, argument] of Object.entries(operation as Readonly<Record<string, Json>>)) {
      if (!inputs.has(method)) throw new TypeError(`${this.description.name} has no input ${method}`)
      taken = member?.ask(method, argument) === true && taken
    }
    if (taken && inputs.size > 0) this.overlap.inputAccepted()
    answer(taken ? 'ok' : 'rejected')
  }

  /** Inputs get their response immediately, so no client gives up. */
  abandoned(): void {
    return undefined
  }

  mayHalt(id: NodeId, code: string): boolean {
    return code === 'disk' && this.stage.world.node(id).mayFailByDisk
  }

  faultsOverlapped(): boolean | undefined {
    const honest = [...this.observed.values()].filter(({ id }) => this.isHonest(id))
    return this.overlap.overlapped(!this.isSettled(honest))
  }

  /** Returns a minimal core, whose nodes depend on the seed. */
  core(candidates: readonly NodeId[]): readonly NodeId[] | undefined {
    const { nodes, seed } = this.plan
    const { byzantine } = this.description
    const usual = byzantine === undefined ? majority : (all: number): number => all - byzantine.tolerates(all)
    const { quorum = usual } = this.description
    const working = candidates.filter((id) => this.takesPart(id) && this.isHonest(id))
    const size = quorum === 'all that work' ? working.length : quorum(nodes.length, this.settings.protocol)
    if (working.length < Math.max(1, size)) return undefined
    const first = seed % working.length
    return [...working.slice(first), ...working.slice(0, first)].slice(0, size).toSorted()
  }

  takesPart(id: NodeId): boolean {
    return this.stage.world.node(id).member?.phase === 'running'
  }

  /** A crashed node never returns if the protocol is crash-stop. */
  mayBeMissing(): boolean {
    return this.description.recovers === false
  }

  settled(core: readonly NodeId[]): boolean {
    for (const id of core) if (!this.asked.has(id)) this.askOnceMore(id)
    return this.isSettled(core.map((id) => present(this.observed.get(id), `${id} was started`)))
  }

  private isSettled(nodes: readonly ParticipantNode<P['state']>[]): boolean {
    const settled = notPromise(this.description.settled?.(nodes), 'the function', 'settled')
    return settled ?? nodes.every(({ decided }) => decided.length > 0)
  }

  private askOnceMore(id: NodeId): void {
    const { world } = this.stage
    this.asked.add(id)
    const operation = drawInput(this.description, world.draws.for(`once more: ${id}`))
    world.schedule.after(0, () => world.act(id, () => this.submit(id, 'once more', operation, () => undefined)))
  }

  waitsFor(id: NodeId): string {
    const { state, decided } = present(this.observed.get(id), `${id} was started`)
    const text = JSON.stringify(state) ?? 'unknown'
    const shown = text.length > 300 ? `${text.slice(0, 300)}…` : text
    return `has ${decided.length === 0 ? 'decided nothing' : 'decided'}, its state is ${shown}`
  }

  /** There is no final check, because every invariant was checked after each event. */
  judge(): void {
    return undefined
  }
}
