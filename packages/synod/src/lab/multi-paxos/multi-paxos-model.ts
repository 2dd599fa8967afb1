import { simpleMembership, type Invariant, type NodeId, type TimerName } from '../../core/index.ts'
import {
  ActorSpace,
  describeModel,
  integer,
  toggle,
  type Explorable,
  type Situation,
  type System,
} from '../../explorer/index.ts'
import {
  defaultMultiPaxosOptions,
  isIrrelevant,
  MultiPaxos,
  multiPaxosInvariants,
  type Message,
  type MultiPaxosEnvironment,
  type MultiPaxosNode,
  type MultiPaxosOptions,
  type MultiPaxosState,
} from '../../protocols/multi-paxos/index.ts'
import { anyNode, betweenTwo, inOneSituation } from '../model-checking/properties.ts'
import { violationOf, commandNumbered, enginePast, type EnginePast } from '../log-engine/engine-past.ts'
import { nodeNames } from '../simulation/node-names.ts'

/** The bounds for exploring Multi-Paxos. */
export interface MultiPaxosBounds {
  readonly servers: number
  /** The highest ballot round that a member may start or canvass for. */
  readonly ballots: number
  /**
   * Heartbeat rounds per leader, the first at the start of its ballot. With 0, accept messages without proposals are
   * dropped.
   */
  readonly rounds: number
  /** α: how many slots may be open at a time. */
  readonly alpha: number
  /** How many commands are proposed, each once, at any leader. */
  readonly proposals: number
  /** The number of leadership transfer requests. The leader chooses the target. */
  readonly transfers: number
  readonly crashes: number
  /** The number of deliveries that may leave a duplicate in flight. */
  readonly duplicates: number
  /** The total number of election timeouts on all servers. */
  readonly elections: number
  /** If false, every canvass succeeds immediately, so phase 1 starts in all cases where it could, and in more. */
  readonly canvass: boolean
  readonly checkQuorum: boolean
  /** If true, a sync is a separate event. Otherwise records are durable immediately. */
  readonly lateDisk: boolean
}

type MultiPaxosSituation = Situation<MultiPaxosState, EnginePast>

/** The production class as a server runs it, except for reads, snapshots and membership changes. */
export function multiPaxosModel(bounds: MultiPaxosBounds): System<MultiPaxos, MultiPaxosEnvironment, EnginePast> {
  const nodes = nodeNames(bounds.servers)
  const { ballots, rounds, alpha, elections, proposals, transfers } = bounds
  const { crashes, duplicates, canvass, checkQuorum, lateDisk } = bounds
  const options: MultiPaxosOptions = { ...defaultMultiPaxosOptions, alpha }
  const membership = simpleMembership(nodes)
  const invariants = multiPaxosInvariants.map((invariant) => withAlpha(invariant, alpha))
  return {
    nodes,
    make(env) {
      const heard = rounds > 0 ? env : withoutHeartbeats(env)
      return canvass ? new MultiPaxos(heard, options) : new WithoutCanvass(heard, options, nodes)
    },
    abilities: ['decide', 'led', 'readable', 'unreadable', 'reconfigured', 'install'],
    bootstrap: (paxos) => [paxos.bootstrap(membership)],
    network: 'set',
    sync: lateDisk ? 'event' : 'at once',
    history: enginePast,
    properties: [
      { kind: 'always', name: 'one leader a round, one value a slot', brokenHistory: violationOf('safety') },
      ...invariants
        .filter(({ name }) => name !== stepwise)
        .map((invariant) => inOneSituation<MultiPaxosState, EnginePast>(invariant)),
      { kind: 'sometimes', name: 'a leader', seen: anyNode(({ role }) => role === 'leader') },
      { kind: 'sometimes', name: 'a slot is decided', seen: anyNode(({ decided }) => decided > 0) },
      { kind: 'sometimes', name: 'a command is decided', seen: ({ history }) => says(history, 'command') },
      { kind: 'sometimes', name: 'leaders of two ballots', seen: twoLeaders },
      {
        kind: 'sometimes',
        name: 'a later slot is accepted first',
        seen: anyNode(({ log }) => log.includes(undefined)),
      },
      { kind: 'sometimes', name: 'what an older ballot proposed is proposed again', seen: anyNode(proposesAgain) },
      { kind: 'sometimes', name: 'a hole is filled', seen: anyNode(fillsHole) },
    ],
    steps: invariants.filter(({ name }) => name === stepwise).map(betweenTwo<MultiPaxosState>),
    bounds: {
      crashes,
      duplicates,
      timeouts: { election: elections },
      inputs: [
        ...Array.from({ length: proposals }, (_, i) => ({
          name: `propose ${i + 1}`,
          call: (paxos: MultiPaxos) => void paxos.propose(commandNumbered(i + 1)),
        })),
        ...Array.from({ length: transfers }, () => ({
          name: 'hand over',
          call: (paxos: MultiPaxos) => void paxos.transfer(),
        })),
      ],
      within: ({ promised, round, role, highestRoundSeen }) =>
        promised.round <= ballots &&
        round <= Math.max(1, rounds) &&
        (role !== 'canvasser' || highestRoundSeen < ballots),
      withinText: `round ${ballots} of ballots or ${rounds} rounds of heartbeats`,
      fires: (timer, { role, promised }) => {
        if (timer === 'lease') return promised.round < ballots
        return timer !== 'election' || role !== 'leader' || checkQuorum
      },
      firesText: checkQuorum ? lastLeaseText : `${lastLeaseText}; a leader that looks whether it still has a quorum`,
    },
    dead: (message, from, state) => isIrrelevant(message, from, state),
  }
}

const lastLeaseText = 'a member that no longer hears the leader of the last ballot: nothing comes of it'

function withoutHeartbeats(env: MultiPaxosEnvironment): MultiPaxosEnvironment {
  const sendAhead = (to: NodeId, message: Message): void => {
    if (message.type !== 'accept' || message.proposals.length > 0) env.sendAhead(to, message)
  }
  return Object.assign(Object.create(env) as MultiPaxosEnvironment, { sendAhead })
}

/** A variant whose canvass succeeds immediately, without sending any messages. */
class WithoutCanvass extends MultiPaxos {
  private readonly voters: readonly NodeId[]

  constructor(env: MultiPaxosEnvironment, options: MultiPaxosOptions, voters: readonly NodeId[]) {
    const send = (to: NodeId, message: Message): void => {
      if (message.type !== 'canvass' && message.type !== 'support') env.send(to, message)
    }
    super(Object.assign(Object.create(env) as MultiPaxosEnvironment, { send }), options)
    this.voters = voters
  }

  override timeout(timer: TimerName): void {
    super.timeout(timer)
    const { promised, highestRoundSeen, decided } = this.state
    const support = { type: 'support', round: highestRoundSeen + 1, granted: true, promised, decided } as const
    for (const id of this.voters) if (this.state.role === 'canvasser') this.receive(support, id)
  }
}

/** This invariant compares the states of one member before and after an event. */
const stepwise = 'monotonicity'

function withAlpha(
  { name, watch }: Invariant<MultiPaxosNode>,
  alpha: number,
): Invariant<Omit<MultiPaxosNode, 'alpha'>> {
  return {
    name,
    watch: () => {
      const look = watch()
      return (node, nodes) =>
        look(
          { ...node, alpha },
          nodes.map((other) => ({ ...other, alpha })),
        )
    },
  }
}

function says({ decided }: EnginePast, what: string): boolean {
  return Object.values(decided).some((text) => text.startsWith(what))
}

function twoLeaders({ history: { leaders } }: MultiPaxosSituation): boolean {
  return Object.keys(leaders).length > 1
}

function proposesAgain({ role, promised, log }: MultiPaxosState): boolean {
  const isOlder = (term: number): boolean => term > 0 && term < promised.round
  return role === 'leader' && log.some((one) => one?.ballot.round === promised.round && isOlder(one.value.term))
}

function fillsHole({ role, log }: MultiPaxosState): boolean {
  return role === 'leader' && log.some((one) => one?.value.term === 0)
}

/** The model for `synod explore`. */
export const explorableMultiPaxos: Explorable = describeModel({
  name: 'multi-paxos',
  description: "Multi-Paxos, as Synod's servers run it",
  bounds: {
    servers: integer('Number of servers', 3, 1, 5),
    ballots: integer('Highest ballot round', 2, 1, 9),
    rounds: integer(
      'Heartbeat rounds per leader, the first at the start of its ballot; 0: all heartbeats are lost',
      0,
      0,
      9,
    ),
    alpha: integer('Number of slots that may be open at once', 2, 1, 9),
    elections: integer('Total number of election timeouts', 2, 1, 15),
    proposals: integer('Number of commands, each proposed once', 0, 0, 8),
    transfers: integer('Number of leadership transfer requests', 0, 0, 4),
    crashes: integer('Total number of crashes', 0, 0, 15),
    duplicates: integer('Number of messages that may arrive twice', 0, 0, 15),
    canvass: toggle('1: canvass for support before starting a ballot, like Pre-Vote'),
    checkQuorum: toggle('1: a leader without a quorum steps down'),
    lateDisk: toggle('1: disk syncs may complete late or never'),
  },
  space: (bounds) => new ActorSpace(multiPaxosModel(bounds)),
})
