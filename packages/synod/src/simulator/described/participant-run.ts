import { majority, present } from '../../core/index.ts'
import type { Codec, Invariant, Milliseconds, NodeId, Ports, Protocol } from '../../core/index.ts'
import { admitAll, type ParticipantEnvironment, type Responds } from '../../participant/index.ts'
import { byzantineNode } from './byzantine-node.ts'
import { byzantineSettings, type ByzantineSettings } from './byzantine.ts'
import { admitOnceConnected } from './connected-admission.ts'
import { FaultOverlap } from '../fault-overlap.ts'
import { jsonCodec } from './json-codec.ts'
import { ObservedParticipant } from './observed-participant.ts'
import type { ParticipantNode } from './participant-node.ts'
import { ParticipantProgress } from './participant-progress.ts'
import type { Json, Plan } from '../plan/plan.ts'
import { inputsOf, invariantsOf, paceOf, type ProtocolDescription } from './protocol-description.ts'
import { RequestHistory } from './requests.ts'
import { SimulatedParticipant } from './simulated-participant.ts'
import type { Answer, Situation, SubjectRun } from '../subject-run.ts'
import type { RunContext } from '../subject.ts'
import { VirtualSignatures } from '../virtual/virtual-signatures.ts'

/**
 * The size of a journal segment. The journal is never compacted, because a protocol that decides once writes little.
 */
const segmentBytes = 64 * 1024

/**
 * One simulated run of a protocol that a user has passed to `describeProtocol`. The simulator calls the public methods
 * to start nodes, to submit the clients' operations, and to run the liveness check and the final checks.
 *
 * A node appears here in three forms:
 *
 * - Its _member_ (`SimulatedParticipant`) is its current process, which is replaced at each restart.
 * - Its `ObservedParticipant` records its state and decisions across restarts. The invariants check this view.
 * - `world.node(id)` is the simulated machine on which it runs.
 *
 * The liveness check begins when the faults have ended. It chooses a quorum of nodes, the _core_, which must then make
 * progress. `ParticipantProgress` defines what counts as progress.
 */
export class ParticipantRun<P extends Protocol<unknown, Message, Durable>, Message, Durable> implements SubjectRun<
  SimulatedParticipant<P, Message, Durable>,
  ParticipantNode<P['state']>
> {
  readonly invariants: readonly Invariant<ParticipantNode<P['state']>>[]
  /** The coverage goals: states that some runs should reach. */
  readonly situations: readonly Situation<ParticipantNode<P['state']>>[]
  private readonly description: ProtocolDescription<P, Message, Durable>
  private readonly plan: Plan
  private readonly context: RunContext<SimulatedParticipant<P, Message, Durable>>
  private readonly codec: Codec<Message, Durable>
  /** Each node that was ever started, with its history across restarts. */
  private readonly observed = new Map<NodeId, ObservedParticipant<P, Message, Durable>>()
  /** Caches `settings`. */
  private checkedSettings: ByzantineSettings | undefined
  private readonly signatures = new VirtualSignatures()
  /** Measures whether any fault hit the protocol while it was at work. */
  private readonly overlap: FaultOverlap<SimulatedParticipant<P, Message, Durable>>
  private readonly progress: ParticipantProgress<P, Message, Durable>
  /** The clients' requests and their results, if the description has `requests`. */
  private readonly requests: RequestHistory<SimulatedParticipant<P, Message, Durable>> | undefined
  private acceptedInputs = 0

  /**
   * `decidesRepeatedlyInTrial` simulates a separate run to find out whether the protocol decides more than once, as a
   * replicated log does. The liveness check needs to know that.
   */
  constructor(
    description: ProtocolDescription<P, Message, Durable>,
    plan: Plan,
    context: RunContext<SimulatedParticipant<P, Message, Durable>>,
    decidesRepeatedlyInTrial: () => boolean,
  ) {
    this.description = description
    this.requests = description.requests && new RequestHistory(description.requests.model, context)
    this.plan = plan
    this.context = context
    this.codec = description.codec ?? jsonCodec()
    this.overlap = new FaultOverlap(context.world)
    this.invariants = invariantsOf(description)
    this.situations = description.situations ?? []
    this.progress = new ParticipantProgress({
      description,
      world: context.world,
      decidesRepeatedlyInTrial,
      node: (id) => present(this.observed.get(id), `${id} was started`),
      honestNodes: () => this.honestNodes(),
      submit: (id, client, operation, answer) => this.submit(id, client, operation, answer),
    })
  }

  /**
   * The plan's settings, in two parts: `byzantine` has the attack of each Byzantine node, and `protocol` has the user's
   * own settings. They are validated on first use rather than in the constructor. That use happens while a node starts,
   * where the simulator catches an exception and reports it as a violation.
   */
  private get settings(): ByzantineSettings {
    const { description, plan } = this
    this.checkedSettings ??=
      description.byzantine === undefined
        ? { byzantine: {}, protocol: plan.settings as Json }
        : byzantineSettings(description.byzantine, plan.settings)
    return this.checkedSettings
  }

  /** Creates a node's process, at each of its starts. `ports` are its virtual clock, disk and links. */
  member(id: NodeId, ports: Ports, diskId: string): SimulatedParticipant<P, Message, Durable> {
    const { codec, plan, description } = this
    const make = (env: ParticipantEnvironment<Message, Durable> & Responds): P => this.createProtocol(env)
    const isRestart = this.observed.has(id)
    const observed = this.observed.get(id) ?? this.createObserved(id, make)
    this.observed.set(id, observed)
    observed.log = ports.log

    const { world } = this.context
    // The machine's `life` changes at each restart. This process is alive only during the life in which it was created.
    const machine = world.node(id)
    const { life } = machine
    const parts = {
      id,
      ports,
      // Simulated nodes need no addresses, and every peer may connect.
      contacts: Object.fromEntries(plan.nodes.map((each) => [each, ''])),
      admission:
        plan.reliableLinks === true ? admitOnceConnected(world, id, diskId, paceOf(description)) : admitAll(diskId),
      make,
      codec,
      segmentBytes,
      alive: () => machine.lives(life),
      // Counts a step, so that the simulator can detect an endless loop.
      goOn: () => world.schedule.goOn(),
    }
    const hasCrashedForGood = isRestart && description.recovers === false
    return new SimulatedParticipant<P, Message, Durable>(parts, observed, hasCrashedForGood)
  }

  private createObserved(
    id: NodeId,
    make: (env: ParticipantEnvironment<Message, Durable> & Responds) => P,
  ): ObservedParticipant<P, Message, Durable> {
    return new ObservedParticipant(id, make, this.codec, {
      decidesNewIndex: () => {
        if (this.isHonest(id)) this.overlap.newDecision()
      },
      responds: (requestId, result) => {
        const requests = present(this.requests, 'env.respond needs `requests` in describeProtocol')
        requests.respond(id, requestId, result)
      },
    })
  }

  /** Creates an instance of the protocol, or a Byzantine node around it if the plan gives this node an attack. */
  private createProtocol(env: ParticipantEnvironment<Message, Durable> & Responds): P {
    const { description, plan, settings } = this
    const signer = this.signatures.port(env.self)
    const makeHonest = (instanceEnv: typeof env): P =>
      withSynchronousHandlers(description.make(instanceEnv, plan.nodes, settings.protocol, signer))

    const attack = settings.byzantine[env.self]
    if (attack === undefined) return makeHonest(env)

    const { world } = this.context
    // The attack has its own stream of random numbers. `forge` is the user's function for falsifying a message.
    const stream = world.draws.for(`attack of ${env.self} in life ${world.node(env.self).life}`)
    const forge = description.byzantine?.forge
    return byzantineNode<P, Message, Durable>({
      attack,
      env,
      nodes: plan.nodes,
      pace: paceOf(description),
      make: makeHonest,
      forge: forge && ((message) => forge(message, stream, signer)),
      inputs: inputsOf(description),
      stream,
    })
  }

  /**
   * A node can be dishonest in two ways. The simulator may run an attack on it, or the user's own code may make it lie,
   * in which case `description.liars` names it.
   */
  private isHonest(id: NodeId): boolean {
    const { byzantine: attacks, protocol: userSettings } = this.settings
    return !(id in attacks) && this.description.liars?.(userSettings).includes(id) !== true
  }

  /** Returns the invariants' view of a node, or undefined if it is Byzantine or has not read its disk yet. */
  node(id: NodeId): ParticipantNode<P['state']> | undefined {
    if (id in this.settings.byzantine) return undefined
    const observed = this.observed.get(id)
    // `incarnation` counts the node's starts, and is 0 until it has first read its disk.
    const hasReadDisk = observed !== undefined && observed.incarnation !== 0
    return hasReadDisk ? observed : undefined
  }

  /** Passes a client's operation to a node, and calls `answer` with the outcome. */
  submit(id: NodeId, client: string, operation: Json, answer: (outcome: Answer, response?: string) => void): void {
    const { member } = this.context.world.node(id)
    const { request } = operation as { readonly request?: Json }

    // An input, such as `{ "propose": 7 }`, is answered at once.
    if (this.requests === undefined || request === undefined) {
      answer(this.callInputMethods(member, operation) ? 'ok' : 'rejected')
      return
    }

    // An operation of the form `{ "request": … }` is answered later, when the protocol responds.
    this.requests.submit({ node: id, client, answer }, request, (argument) => {
      // A Byzantine node gets no request, because its response would prove nothing.
      const isAccepted = this.isHonest(id) && member?.ask('request', argument) === true
      if (isAccepted) this.inputAccepted()
      return isAccepted
    })
  }

  /**
   * Carries out an operation that maps input methods to their arguments, such as `{ "propose": 7 }`. `member` is the
   * node's process, or undefined if the node is down. Returns whether every call was accepted.
   */
  private callInputMethods(member: SimulatedParticipant<P, Message, Durable> | undefined, operation: Json): boolean {
    const inputs = inputsOf(this.description)
    let areAllAccepted = true
    for (const [method, argument] of Object.entries(operation as Readonly<Record<string, Json>>)) {
      if (!inputs.has(method)) throw new TypeError(`${this.description.name} has no input ${method}`)
      const isAccepted = member?.ask(method, argument) === true
      if (!isAccepted) areAllAccepted = false
    }

    // A protocol without inputs gets empty operations, which give it no work.
    if (areAllAccepted && inputs.size > 0) this.inputAccepted()
    return areAllAccepted
  }

  private inputAccepted(): void {
    this.acceptedInputs++
    this.overlap.inputAccepted()
  }

  /** Called when a client gives up waiting. */
  abandoned(client: string): void {
    this.requests?.abandon(client)
  }

  /** A node may stop by itself only because of a disk error that an injected fault explains. */
  mayHalt(id: NodeId, code: string): boolean {
    return code === 'disk' && this.context.world.node(id).mayFailByDisk
  }

  /** Whether a fault took effect while the protocol was at work. If none did, the run has tested little. */
  faultsOverlapped(): boolean | undefined {
    const isUnfinished = !this.progress.haveFinished(this.honestNodes())
    return this.overlap.overlapped(isUnfinished)
  }

  private honestNodes(): readonly ParticipantNode<P['state']>[] {
    return [...this.observed.values()].filter(({ id }) => this.isHonest(id))
  }

  /** Returns a minimal core, whose nodes depend on the seed, or undefined if too few nodes are working. */
  core(candidates: readonly NodeId[]): readonly NodeId[] | undefined {
    const working = candidates.filter((id) => this.takesPart(id) && this.isHonest(id))
    const size = this.coreSize(working.length)
    if (working.length < Math.max(1, size)) return undefined

    // Rotate the list, so that different seeds choose different nodes.
    const first = this.plan.seed % working.length
    const rotated = [...working.slice(first), ...working.slice(0, first)]
    return rotated.slice(0, size).toSorted()
  }

  /** The user's `quorum`. By default, it is a majority, or all nodes but the tolerated number of Byzantine ones. */
  private coreSize(workingCount: number): number {
    const { quorum, byzantine } = this.description
    const clusterSize = this.plan.nodes.length

    if (quorum === 'all that work') return workingCount
    if (quorum !== undefined) return quorum(clusterSize, this.settings.protocol)
    return byzantine === undefined ? majority(clusterSize) : clusterSize - byzantine.tolerates(clusterSize)
  }

  /** Whether the node is running, so that it can be in the core. */
  takesPart(id: NodeId): boolean {
    return this.context.world.node(id).member?.phase === 'running'
  }

  /**
   * Whether it is acceptable that a node is still down after the faults have ended. That is so only for a protocol
   * whose nodes never recover from a crash.
   */
  mayBeMissing(): boolean {
    return this.description.recovers === false
  }

  /**
   * Whether the nodes outside the core are cut off completely, instead of being badly connected. A replicated log needs
   * that: without Pre-Vote and CheckQuorum, a node whose links work one way can hold up even a correct Raft forever.
   */
  isolatesCore(): boolean {
    return this.progress.isLog()
  }

  /** The extra time that the liveness check gives the core, because its slowest node may lack many inputs. */
  catchUpTime(core: readonly NodeId[]): Milliseconds {
    return this.progress.catchUpTime(core, this.acceptedInputs)
  }

  /** Returns whether the core has made progress. */
  settled(core: readonly NodeId[]): boolean {
    return this.progress.update(core)
  }

  /** Describes a node for the message of a failed liveness check. */
  waitsFor(id: NodeId): string {
    return this.progress.statusText(id)
  }

  /** The final check: the results of the clients' requests must be linearizable. */
  judge(): void {
    this.requests?.judge(this.honestNodes())
  }
}

/**
 * Returns the protocol, after checking that no handler is declared `async`. A returned promise would go unnoticed,
 * because the production code that calls the handlers ignores their results.
 */
function withSynchronousHandlers<P extends Protocol<unknown, never, never>>(protocol: P): P {
  for (const handler of ['restore', 'start', 'receive', 'timeout'] as const) {
    const isAsync = Object.prototype.toString.call(protocol[handler]) === '[object AsyncFunction]'
    if (isAsync)
      throw new TypeError(
        `the handler "${handler}" is async: it must be synchronous, so remove \`async\` and \`await\``,
      )
  }
  return protocol
}
