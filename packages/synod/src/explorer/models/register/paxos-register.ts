import { present, type NodeId, type Protocol } from '../../../core/index.ts'
import type { RegisterEnvironment, RegisterMessage } from './messages.ts'
import { registerSystem, type RegisterBounds, type RegisterSystem } from './register-system.ts'

interface Ballot {
  readonly round: number
  readonly server: NodeId
}

/** A value, together with the client's put that it comes from. The server that decides the value answers that put. */
interface Proposal {
  readonly request: number
  readonly client: NodeId
  readonly value: string
}

interface Accepted {
  readonly ballot: Ballot
  readonly proposal: Proposal
}

/** The messages between servers. `prepared` is a promise, and reports what its sender has last accepted. */
type Internal =
  | { readonly type: 'prepare'; readonly ballot: Ballot }
  | { readonly type: 'prepared'; readonly ballot: Ballot; readonly accepted: Accepted | undefined }
  | ({ readonly type: 'accept' } & Accepted)
  | { readonly type: 'accepted'; readonly ballot: Ballot }
  | ({ readonly type: 'decided' } & Accepted)

type Message = RegisterMessage<Internal>

/** Each server is an acceptor. A server that receives a put also becomes the leader of a ballot. */
interface State {
  /** The highest ballot that this server has begun or promised. */
  ballot: Ballot
  /** As a leader: what it proposes. Undefined until a client has sent it a put. */
  proposal: Proposal | undefined
  /** As a leader: the accepted proposal that each server reported with its promise, or null if it had none. */
  prepares: Record<NodeId, Accepted | null>
  /** As a leader: the servers that have accepted its proposal, sorted. */
  accepts: NodeId[]
  /** As an acceptor: the last proposal that it has accepted. */
  accepted: Accepted | undefined
  decided: boolean
}

/** A register that is written once: a put proposes its value by single-decree Paxos ("Paxos Made Simple", §2.2). */
export class PaxosRegister implements Protocol<State, Message, never> {
  state: State
  private readonly env: RegisterEnvironment<Internal>
  private readonly peers: readonly NodeId[]
  private readonly majority: number

  constructor(env: RegisterEnvironment<Internal>, peers: readonly NodeId[]) {
    this.env = env
    this.peers = peers
    const servers = [env.self, ...peers].toSorted()
    this.majority = Math.floor(servers.length / 2) + 1
    this.state = {
      // All servers begin with the same ballot, which is lower than any real one.
      ballot: { round: 0, server: servers[0] ?? env.self },
      proposal: undefined,
      prepares: {},
      accepts: [],
      accepted: undefined,
      decided: false,
    }
  }

  // The model has no disk and no timers, and a server acts only on messages.
  restore(): void {}
  start(): void {}
  timeout(): void {}

  receive(message: Message, from: NodeId): void {
    const { state, env } = this
    // A server answers gets only once it has decided, and from then on it ignores everything else.
    if (state.decided) {
      if (message.type !== 'get') return
      const { value } = present(state.accepted, 'a decided server must have an accepted proposal').proposal
      env.send(from, { type: 'getOk', request: message.request, value })
      return
    }

    switch (message.type) {
      case 'put':
        this.propose({ request: message.request, client: from, value: message.value })
        break
      case 'prepare':
        this.onPrepare(message.ballot, from)
        break
      case 'prepared':
        this.onPrepared(message.ballot, message.accepted, from)
        break
      case 'accept':
        this.onAccept(message, from)
        break
      case 'accepted':
        this.onAccepted(message.ballot, from)
        break
      case 'decided':
        state.ballot = message.ballot
        state.accepted = { ballot: message.ballot, proposal: message.proposal }
        state.decided = true
        break
      // An undecided server ignores a get, and only clients receive the other two.
      case 'get':
      case 'putOk':
      case 'getOk':
        break
    }
  }

  /** Phase 1a: begins a new ballot, and counts the server's own promise. A server proposes only its first put. */
  private propose(proposal: Proposal): void {
    const { state, env } = this
    if (state.proposal !== undefined) return

    state.proposal = proposal
    state.ballot = { round: state.ballot.round + 1, server: env.self }
    state.prepares = { [env.self]: state.accepted ?? null }
    state.accepts = []
    this.broadcast({ type: 'prepare', ballot: state.ballot })
  }

  /** Phase 1b: promises a higher ballot, and reports the last accepted proposal. */
  private onPrepare(ballot: Ballot, from: NodeId): void {
    const { state, env } = this
    if (compare(ballot, state.ballot) <= 0) return

    state.ballot = ballot
    env.send(from, { type: 'prepared', ballot, accepted: state.accepted })
  }

  /**
   * Phase 2a: collects promises. With a majority, the server proposes the value that was accepted in the highest
   * ballot, or its own value if there is none, and accepts that proposal itself.
   */
  private onPrepared(ballot: Ballot, accepted: Accepted | undefined, from: NodeId): void {
    const { state, env } = this
    if (compare(ballot, state.ballot) !== 0) return

    state.prepares = { ...state.prepares, [from]: accepted ?? null }
    const promises = Object.values(state.prepares)
    // Only the promise that completes the majority has an effect. A later one must not change the proposal.
    if (promises.length !== this.majority) return

    const highest = promises.reduce(laterAccepted)
    const proposal = highest?.proposal ?? present(state.proposal, 'a process that prepared has something to propose')
    state.proposal = proposal
    state.accepted = { ballot, proposal }
    state.accepts = [env.self]
    this.broadcast({ type: 'accept', ballot, proposal })
  }

  /** Phase 2b: accepts a proposal, unless the server has promised a higher ballot. */
  private onAccept({ ballot, proposal }: Accepted, from: NodeId): void {
    const { state, env } = this
    if (compare(ballot, state.ballot) < 0) return

    state.ballot = ballot
    state.accepted = { ballot, proposal }
    env.send(from, { type: 'accepted', ballot })
  }

  /** Counts an acceptance. With a majority, the value is decided, and the other servers and the client are told. */
  private onAccepted(ballot: Ballot, from: NodeId): void {
    const { state, env } = this
    if (compare(ballot, state.ballot) !== 0) return

    state.accepts = [...new Set([...state.accepts, from])].toSorted()
    if (state.accepts.length !== this.majority) return

    const proposal = present(state.proposal, 'a process whose value is accepted has proposed')
    state.decided = true
    this.broadcast({ type: 'decided', ballot, proposal })
    env.send(proposal.client, { type: 'putOk', request: proposal.request })
  }

  private broadcast(message: Message): void {
    for (const peer of this.peers) this.env.send(peer, message)
  }
}

/** Returns the proposal with the higher ballot. Null means that a server has accepted none. */
function laterAccepted(a: Accepted | null, b: Accepted | null): Accepted | null {
  if (a === null) return b
  if (b === null) return a
  return compare(b.ballot, a.ballot) > 0 ? b : a
}

function compare(a: Ballot, b: Ballot): number {
  if (a.round !== b.round) return a.round - b.round
  if (a.server === b.server) return 0
  return a.server < b.server ? -1 : 1
}

/** Describes these servers, with their clients, to the model checker. */
export function paxosRegister(bounds: RegisterBounds): RegisterSystem<State, Internal> {
  return registerSystem<State, Internal>(bounds, (env, _, peers) => new PaxosRegister(env, peers))
}
