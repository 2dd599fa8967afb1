import { crc32, encodeUtf8, type NodeId } from '../../core/index.ts'
import {
  defaultPbftOptions,
  initialState,
  Pbft,
  type Durable,
  type Message,
  type PbftOptions,
} from '../../protocols/pbft/index.ts'
import { VirtualSignatures } from '../../simulator/index.ts'
import { ManualWorld } from '../manual-world.ts'
import { bareReplica } from './simulated-pbft.ts'

/** Replicas in a world without time, of which each liar runs twice with one key: `A` is the twin of `a`. */
export type TwinsWorld = ManualWorld<Pbft, Message, Durable> & {
  readonly replicas: readonly NodeId[]
  readonly liars: readonly NodeId[]
  readonly honest: readonly NodeId[]
  readonly signatures: VirtualSignatures
  /** Every message that was sent, and the replica that sent it. */
  readonly sent: { readonly by: NodeId; readonly message: Message }[]
}

export const twinOf = (replica: NodeId): NodeId => replica.toUpperCase()
const replicaOf = (instance: NodeId): NodeId => instance.toLowerCase()

/** It cannot tell twins apart. */
class DeceivedPbft extends Pbft {
  override receive(message: Message, from: NodeId): void {
    super.receive(message, replicaOf(from))
  }
}

/** A message to a liar is under way to both twins, and the test selects which of them gets it. */
export function twinsWorld(names: string, lying: string, options: Partial<PbftOptions> = {}): TwinsWorld {
  const [replicas, liars] = [names.split(''), lying.split('')]
  const instances = [...replicas, ...liars.map(twinOf)]
  const signatures = new VirtualSignatures()
  const sent: TwinsWorld['sent'] = []
  const world = new ManualWorld<Pbft, Message, Durable>(instances, (env) => {
    const self = replicaOf(env.self)
    const send = (to: NodeId, message: Message): void => {
      sent.push({ by: self, message })
      for (const one of to === self ? [env.self] : instances) if (replicaOf(one) === to) env.send(one, message)
    }
    const whole = { ...env, ...signatures.port(self), ...bareReplica, self, send, sendAhead: send }
    const pbft = new DeceivedPbft(whole, { ...defaultPbftOptions, ...options })
    pbft.state = initialState(replicas)
    return pbft
  })
  const honest = replicas.filter((id) => !liars.includes(id))
  return Object.assign(world, { replicas, liars, honest, signatures, sent })
}

/** Proposes a command with the replica's next number, unless its last one is still under way. */
export function proposeAt(world: TwinsWorld, instance: NodeId, text: string): void {
  const [origin, bytes] = [replicaOf(instance), encodeUtf8(text)]
  world.ask(instance, (pbft) => {
    pbft.propose({ origin, sequence: (pbft.state.lastExecuted[origin] ?? 0) + 1, checksum: crc32(bytes), bytes })
  })
}
