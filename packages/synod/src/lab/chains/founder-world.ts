import { overlay, present, type Codec, type NodeId, type Ports, type Protocol } from '../../core/index.ts'
import { DirectoryAdmission, Participant } from '../../participant/index.ts'
import { VirtualSignatures, World, type WorldOptions } from '../../simulator/index.ts'
import type { ChainOptions } from './chain-description.ts'
import type { ChainEnvironment } from './chain-world.ts'

type AnyProtocol<Message, Durable> = Protocol<unknown, Message, Durable>

interface FounderWorldParts<P extends AnyProtocol<Message, Durable>, Message, Durable, Options> {
  readonly seed: number
  readonly nodes: readonly NodeId[]
  /** The options of each node, unless it is started with others. The clocks begin at their genesis time. */
  readonly options: Options
  readonly codec: Codec<Message, Durable>
  readonly make: (env: ChainEnvironment<Message, Durable>, options: Options, signatures: VirtualSignatures) => P
  readonly log?: WorldOptions<never>['log']
}

/**
 * The founders of a blockchain on simulated machines, hosted as `runParticipant` hosts them: they store their rules,
 * and begin only once they have accepted each other. Each start of a node can have its own options.
 */
export class FounderWorld<P extends AnyProtocol<Message, Durable>, Message, Durable, Options extends ChainOptions> {
  readonly world: World<Participant<P, Message, Durable>>
  /** What each node has told its operator since its last start, apart from a halt. */
  readonly reports: Map<NodeId, string[]> = new Map()
  private readonly parts: FounderWorldParts<P, Message, Durable, Options>
  private readonly optionsByNode = new Map<NodeId, Options>()
  private readonly signatures = new VirtualSignatures()

  constructor(parts: FounderWorldParts<P, Message, Durable, Options>) {
    const { seed, nodes, log } = parts
    this.parts = parts
    this.world = new World({ seed, nodes, member: (...args) => this.createHost(...args), ...(log && { log }) })
  }

  /** Starts or restarts a node, with these changes to the chain's options. */
  start(id: NodeId, changes: Partial<Options> = {}): void {
    this.world.kill(id)
    this.optionsByNode.set(id, { ...this.parts.options, ...changes })
    this.world.start(id)
  }

  host(id: NodeId): Participant<P, Message, Durable> {
    return present(this.world.node(id).member, `${id} has been started`)
  }

  /** Runs for this many block intervals, or until `done` returns true. Returns whether it did. */
  run(intervals: number, done?: () => boolean): boolean {
    return this.world.run(intervals * this.parts.options.blockInterval, done)
  }

  private createHost(id: NodeId, ports: Ports, diskId: string): Participant<P, Message, Durable> {
    const { nodes, codec, make } = this.parts
    const options = present(this.optionsByNode.get(id), `${id} has options`)
    const reports: string[] = []
    this.reports.set(id, reports)

    // Simulated nodes need no addresses, and their handshakes all name the cluster "participants".
    const contacts = Object.fromEntries(nodes.map((each) => [each, '']))
    const admission = new DirectoryAdmission({
      ports,
      contacts,
      role: 'member',
      isOpen: () => true,
      identity: { cluster: 'participants', self: id, diskId, protocol: codec.protocol },
      failed: (error) => ports.halt({ code: 'disk', message: error.message, cause: error }),
    })

    const date = (): number => this.parts.options.genesis.time * 1000 + this.world.now
    const abilities = { ...this.signatures.port(id), date }
    return new Participant({
      id,
      ports,
      contacts,
      admission,
      make: (env) => make(overlay(env, abilities), options, this.signatures),
      codec,
      observer: {},
      segmentBytes: 64 * 1024,
      storesRules: true,
      onWait: (message) => reports.push(message),
    })
  }
}
