import type { NodeId, Protocol } from '../../../core/index.ts'
import { nothing, type RegisterEnvironment, type RegisterMessage } from './messages.ts'
import { registerSystem, type RegisterBounds, type RegisterSystem } from './register-system.ts'

/** Orders the writes. It has a logical clock, and the writing server's name to break ties. */
interface Sequence {
  readonly clock: number
  readonly server: NodeId
}

/** A _version_ of the register: a value, and the position of its write in the order. */
interface Versioned {
  readonly sequence: Sequence
  readonly value: string
}

/** The messages between servers: `query` and its response in phase 1, and `record` and its response in phase 2. */
type Internal =
  | { readonly type: 'query'; readonly request: number }
  | ({ readonly type: 'queried'; readonly request: number } & Versioned)
  | ({ readonly type: 'record'; readonly request: number } & Versioned)
  | { readonly type: 'recorded'; readonly request: number }

type Message = RegisterMessage<Internal>

/** Phase 1 of an operation: the server asks the others for their versions. */
interface Querying {
  readonly phase: 1
  /** The client's ID for the operation. */
  readonly request: number
  readonly client: NodeId
  /** The value to write, or undefined if the operation is a read. */
  readonly write: string | undefined
  readonly answers: Readonly<Record<NodeId, Versioned>>
}

/** Phase 2 of an operation: the server has the others record the version that it has chosen. */
interface Recording {
  readonly phase: 2
  readonly request: number
  readonly client: NodeId
  /** The value to return to the client, or undefined if the operation is a write. */
  readonly read: string | undefined
  readonly acknowledged: readonly NodeId[]
}

interface State extends Versioned {
  sequence: Sequence
  value: string
  /** How far the server has come with a client's operation, or undefined if it has none in progress. */
  phase: Querying | Recording | undefined
}

/**
 * A register on many servers without consensus (Attiya, Bar-Noy, Dolev 1995). Every operation first asks a majority for
 * the newest version. A write then stores a newer one on a majority. A read stores the version that it has found on a
 * majority before it returns it, so that no later read can return an older one.
 */
export class AttiyaBarNoyDolev implements Protocol<State, Message, never> {
  state: State
  private readonly env: RegisterEnvironment<Internal>
  private readonly peers: readonly NodeId[]
  private readonly majority: number

  constructor(env: RegisterEnvironment<Internal>, peers: readonly NodeId[]) {
    this.env = env
    this.peers = peers
    const servers = peers.length + 1
    this.majority = Math.floor(servers / 2) + 1
    this.state = { sequence: { clock: 0, server: env.self }, value: nothing, phase: undefined }
  }

  // The model has no disk and no timers, and a server acts only on messages.
  restore(): void {}
  start(): void {}
  timeout(): void {}

  receive(message: Message, from: NodeId): void {
    const { state, env } = this
    switch (message.type) {
      case 'put':
        this.begin(message.request, from, message.value)
        break
      case 'get':
        this.begin(message.request, from, undefined)
        break
      case 'query':
        env.send(from, { type: 'queried', request: message.request, sequence: state.sequence, value: state.value })
        break
      case 'queried':
        this.onQueried(message.request, message, from)
        break
      case 'record':
        this.adopt(message)
        env.send(from, { type: 'recorded', request: message.request })
        break
      case 'recorded':
        this.onRecorded(message.request, from)
        break
      // Only clients receive these.
      case 'putOk':
      case 'getOk':
        break
    }
  }

  /** Begins an operation. A server runs one at a time, and ignores further requests meanwhile. */
  private begin(request: number, client: NodeId, write: string | undefined): void {
    const { state, env } = this
    if (state.phase !== undefined) return

    const current = { sequence: state.sequence, value: state.value }
    state.phase = { phase: 1, request, client, write, answers: { [env.self]: current } }
    this.broadcast({ type: 'query', request })
  }

  /** Collects the versions of a majority, and then starts phase 2. */
  private onQueried(request: number, { sequence, value }: Versioned, from: NodeId): void {
    const { state, env } = this
    const operation = state.phase
    if (operation?.phase !== 1 || operation.request !== request) return

    const { client, write } = operation
    const answers = { ...operation.answers, [from]: { sequence, value } }
    state.phase = { ...operation, answers }
    if (Object.keys(answers).length !== this.majority) return

    const newest = Object.values(answers).reduce((a, b) => (isLater(b.sequence, a.sequence) ? b : a))
    // A read passes on the newest version. A write creates the next one.
    const version =
      write === undefined ? newest : { sequence: { clock: newest.sequence.clock + 1, server: env.self }, value: write }
    this.broadcast({ type: 'record', request, ...version })
    this.adopt(version)

    const read = write === undefined ? newest.value : undefined
    state.phase = { phase: 2, request, client, read, acknowledged: [env.self] }
  }

  /** Collects the acknowledgements of a majority, and then responds to the client. */
  private onRecorded(request: number, from: NodeId): void {
    const { state, env } = this
    const operation = state.phase
    if (operation?.phase !== 2 || operation.request !== request) return
    if (operation.acknowledged.includes(from)) return

    // The list is sorted, so that the order of arrival does not distinguish states.
    const { client, read } = operation
    const acknowledged = [...operation.acknowledged, from].toSorted()
    state.phase = { ...operation, acknowledged }
    if (acknowledged.length !== this.majority) return

    state.phase = undefined
    env.send(client, read === undefined ? { type: 'putOk', request } : { type: 'getOk', request, value: read })
  }

  /** Takes over a version if it is newer than the server's own. */
  private adopt({ sequence, value }: Versioned): void {
    const { state } = this
    if (!isLater(sequence, state.sequence)) return

    state.sequence = sequence
    state.value = value
  }

  private broadcast(message: Message): void {
    for (const peer of this.peers) this.env.send(peer, message)
  }
}

function isLater(a: Sequence, b: Sequence): boolean {
  return a.clock > b.clock || (a.clock === b.clock && a.server > b.server)
}

/** Describes these servers, with their clients, to the model checker. */
export function abdRegister(bounds: RegisterBounds): RegisterSystem<State, Internal> {
  return registerSystem<State, Internal>(bounds, (env, _, peers) => new AttiyaBarNoyDolev(env, peers))
}
