import { sha256, type NodeId } from 'synod/internal/core'
import {
  defaultPbftOptions,
  initialState,
  Pbft,
  pbftCodec,
  type PbftEnvironment,
  type PbftOptions,
} from 'synod/internal/protocols/pbft'
import { describeProtocol, jsonCommand, VirtualSignatures, type Json } from 'synod/internal/simulator'

const nothing = (): void => undefined

/** The parts of the environment that a member would provide. The callbacks are not needed here. */
const withoutMember = {
  digest: sha256,
  led: nothing,
  readable: nothing,
  unreadable: nothing,
  reconfigured: nothing,
  install: nothing,
  takeSnapshot: nothing,
}

class BarePbft extends Pbft {
  constructor(env: PbftEnvironment, replicas: readonly NodeId[], options: PbftOptions) {
    super(env, options)
    this.state = initialState(replicas)
  }

  /** Each replica gets at most one request, so the sequence number is constant. */
  ask(value: Json): boolean {
    return this.propose({ ...jsonCommand(value), origin: this.env.self, sequence: 1 })
  }
}

const signatures = new VirtualSignatures()

/** PBFT replicas without the member layer, so that the simulator reports each protocol message. */
export const barePbft = describeProtocol({
  name: 'pbft',
  codec: pbftCodec,
  make: (env, nodes: readonly NodeId[], settings: Json) => {
    const options = { ...defaultPbftOptions, ...(settings as unknown as { readonly pbft: Partial<PbftOptions> }).pbft }
    return new BarePbft(Object.assign(env, signatures.port(env.self), withoutMember), nodes, options)
  },
  inputs: { ask: () => 1 },
})
