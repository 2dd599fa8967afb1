import { majority } from '../../core/index.ts'
import type { Codec, Invariant, Milliseconds, NodeId, Protocol, RandomState, Signs } from '../../core/index.ts'
import type { ParticipantEnvironment, Responds } from '../../participant/index.ts'
import type { ByzantineFaults } from './byzantine.ts'
import { agreement, consensusInvariants, integrity } from './consensus-invariants.ts'
import type { ParticipantNode } from './participant-node.ts'
import { pick } from '../plan/draws.ts'
import type { FaultType } from '../plan/faults.ts'
import type { Json, Plan } from '../plan/plan.ts'
import type { Requests } from './requests.ts'
import type { Situation } from '../subject-run.ts'

// A simulated run follows a _plan_, which is drawn from a seed, and has the run's settings, inputs and faults. After
// the faults have ended, the _liveness check_ heals a group of nodes, the _core_, and demands that it makes progress.
//
// `Message` is what a protocol sends to its peers, and `Durable` is a record that it stores on disk.

/** The names of a protocol's methods that take one argument, except for the methods that every protocol has. */
type InputMethod<P> = {
  [M in keyof P]: P[M] extends (argument: never) => unknown ? M : never
}[Exclude<keyof P, keyof Protocol<unknown, unknown, unknown>>]

/** Describes a user's protocol to the simulator. Only `name` and `make` are required. */
export interface ProtocolDescription<P extends Protocol<unknown, Message, Durable>, Message, Durable> {
  /** The protocol's name. It is stored in replay files, and is part of their default file names. */
  readonly name: string
  /**
   * Creates one participant. Annotate its parameters: the other types are inferred from them. `signer` provides
   * signatures that no other node can forge.
   *
   * It is called at each start of a node, and again for a second instance that receives only the synced records. That
   * instance shows the invariants which state would survive a power failure.
   */
  readonly make: (
    env: ParticipantEnvironment<Message, Durable> & Responds,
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
   * false to reject the call.
   */
  readonly inputs?: {
    readonly [M in InputMethod<P>]?: (stream: RandomState) => P[M] extends (argument: infer A) => unknown ? A : never
  }
  /**
   * Clients that wait for results, which are checked for linearizability. They call the protocol's method `request`
   * with a `ClientRequest`. It either returns false to reject the request, or answers with `env.respond` at any time.
   */
  readonly requests?: Requests
  /**
   * True if the protocol makes a single decision: the first input then comes close to the start of a fault, instead of
   * long before it. False if it is a log, which must keep deciding. By default, a protocol counts as a log if it has
   * `requests` and decides anything, or if it has `inputs` and decides more than one index.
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
   *
   * A run has at most as many crashes in the middle of a broadcast as there are nodes beyond this number.
   */
  readonly quorum?: ((nodes: number, settings: Json) => number) | 'all that work'
  /**
   * Lets the simulator turn some nodes into Byzantine ones. Invariants, coverage goals and the liveness check see only
   * the honest nodes. Default: none.
   */
  readonly byzantine?: ByzantineFaults<NoInfer<Message>>
  /**
   * Returns the nodes for which your own `make` builds a faulty participant. They are never in the core. Default: none.
   */
  readonly liars?: (settings: Json) => readonly NodeId[]
  /**
   * Returns whether the core has made progress, after each of its nodes got one more input. By default, every node of
   * the core must decide. In a log, it must decide a request that was made after the faults ended. A protocol with
   * `requests` that never decides, such as a register, must only respond to such a request.
   */
  readonly settled?: (core: readonly ParticipantNode<P['state']>[]) => boolean
  /**
   * Set this to false for a crash-stop protocol: crashed nodes never return, and disk faults are not injected. Default:
   * true.
   */
  readonly recovers?: boolean
  /** Limits the faults to the types that the protocol tolerates. Default: all types, except the loss of synced data. */
  readonly faults?: readonly FaultType[]
}

/** A description whose protocol, messages and records are of any type. */
export type AnyDescription = ProtocolDescription<Protocol<unknown, unknown, unknown>, unknown, unknown>

/** Returns the description's time scale, or the default. */
export function paceOf({ pace = 1000 }: Pick<AnyDescription, 'pace'>): Milliseconds {
  return pace
}

/** Returns the description's invariants, or the default ones. */
export function invariantsOf<P extends Protocol<unknown, Message, Durable>, Message, Durable>({
  invariants,
  byzantine,
}: ProtocolDescription<P, Message, Durable>): readonly Invariant<ParticipantNode<P['state']>>[] {
  // A Byzantine node may propose a value that no client gave it.
  return invariants ?? (byzantine === undefined ? consensusInvariants : [agreement, integrity])
}

/** Returns how many of a plan's nodes the protocol claims that it can do without. */
export function crashesMax(
  { quorum = majority, byzantine, liars }: Pick<AnyDescription, 'quorum' | 'liars'> & { readonly byzantine?: unknown },
  { nodes, settings }: Plan,
): number {
  // The faulty nodes may already be as many as the protocol tolerates.
  if (byzantine !== undefined || liars !== undefined) return 0

  const needed = quorum === 'all that work' ? 1 : quorum(nodes.length, settings as Json)
  return Math.max(0, Math.floor(nodes.length - needed))
}

/** Generates a random argument for an input method. */
type Draw = (stream: RandomState) => Json

/** Returns each input method's name, with the function that generates its argument. */
export function inputsOf<P extends Protocol<unknown, Message, Durable>, Message, Durable>(
  description: ProtocolDescription<P, Message, Durable>,
): ReadonlyMap<string, Draw> {
  return new Map(Object.entries<unknown>(description.inputs ?? {}) as [string, Draw][])
}

/** Generates an input as a method and its argument, such as `{ "propose": 7 }`. It is empty if there are no inputs. */
export function drawInput<P extends Protocol<unknown, Message, Durable>, Message, Durable>(
  description: ProtocolDescription<P, Message, Durable>,
  stream: RandomState,
): Json {
  const inputs = new Map(inputsOf(description))
  if (description.requests !== undefined) inputs.set('request', description.requests.operation)
  if (inputs.size === 0) return {}

  const [method, drawArgument] = pick(stream, [...inputs])
  return { [method]: drawArgument(stream) }
}
