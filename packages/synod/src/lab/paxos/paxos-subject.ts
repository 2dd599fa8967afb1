import { choose, type NodeId, type RandomState } from '../../core/index.ts'
import {
  defaultPaxosOptions,
  Paxos,
  paxosCodec,
  paxosInvariants,
  quorumsOf,
  type Durable,
  type Message,
  type PaxosEnvironment,
  type PaxosOptions,
  type PaxosState,
} from '../../protocols/paxos/index.ts'
import {
  consensusInvariants,
  describeProtocol,
  jsonCommand,
  pick,
  type Json,
  type Participant,
  type ParticipantNode,
  type Subject,
} from '../../simulator/index.ts'
import { whenever } from '../simulation/situations.ts'

/** The production class; clients propose colors. */
export class AskedPaxos extends Paxos {
  ask(value: Json): void {
    this.propose(jsonCommand(value))
  }
}

export interface PaxosSettings {
  readonly paxos: PaxosOptions
}

/** The system under test for `synod simulate paxos`. */
export const paxosSubject: Subject<
  Participant<AskedPaxos, Message, Durable>,
  ParticipantNode<PaxosState>
> = describeProtocol({
  name: 'paxos',
  make: (env: PaxosEnvironment, nodes: readonly NodeId[], settings: Json) =>
    new AskedPaxos(env, nodes, optionsOf(settings)),
  codec: paxosCodec,
  sizes: [1, 2, 3, 3, 4, 5],
  pace: 400,
  decidesOnce: true,
  inputs: { ask: (stream) => pick(stream, ['red', 'green', 'blue']) },
  settings: drawSettings,
  invariants: [...consensusInvariants, ...paxosInvariants],
  quorum: (nodes, settings) => {
    const { prepare, accept } = quorumsOf(optionsOf(settings), nodes)
    return Math.max(prepare, accept)
  },
  situations: [
    whenever('two ballots at once', (_, nodes) => nodes.filter(({ state }) => state.attempt).length > 1),
    whenever('a proposer is refused', ({ state }) => state.refusals > 0),
    whenever('a value of another ballot is proposed', ({ state }) => isAdopted(state)),
    { name: 'an acceptor accepts twice', watch: acceptsTwice },
    whenever('what was chosen is told again after a restart', isDecidedAgain),
    whenever('a ballot of somebody without a wish', ({ state }) => isInquiry(state)),
  ],
})

function optionsOf(settings: Json): PaxosOptions {
  return { ...defaultPaxosOptions, ...(settings as Partial<PaxosSettings> | null)?.paxos }
}

/** Some runs use flexible quorums, and some have a distinguished proposer. */
function drawSettings(stream: RandomState, nodes: readonly NodeId[]): Json {
  const accept = 1 + choose(stream, nodes.length)
  const quorums = { accept, prepare: nodes.length - accept + 1 }
  const distinguished = pick(stream, nodes)
  return {
    paxos: {
      ...(choose(stream, 3) === 0 && { quorums }),
      ...(choose(stream, 3) === 0 && { distinguished }),
      ...(choose(stream, 2) === 0 && { acceptedTo: 'proposer' }),
    },
  }
}

/** Whether the node proposes a value that an acceptor has reported from an earlier ballot. */
export function isAdopted({ attempt }: PaxosState): boolean {
  return attempt?.value !== undefined && Object.values(attempt.promises).some((report) => report !== null)
}

function isInquiry({ attempt, wish }: PaxosState): boolean {
  return attempt !== undefined && wish === undefined
}

function acceptsTwice(): (node: ParticipantNode<PaxosState>) => boolean {
  const first = new Map<NodeId, number>()
  return ({ id, state: { accepted } }) => {
    if (accepted === undefined) return false
    const round = first.get(id) ?? accepted.ballot.round
    first.set(id, round)
    return accepted.ballot.round > round
  }
}

function isDecidedAgain({ decided }: ParticipantNode<PaxosState>): boolean {
  return new Set(decided.map(({ incarnation }) => incarnation)).size > 1
}
