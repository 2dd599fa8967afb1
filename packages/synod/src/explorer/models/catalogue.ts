// The published specifications that `synod explore` offers. verify/state-counts.md compares their state counts with the
// published ones.
//
// Each model has `bounds`, which become flags of the command, and a function `space` that builds its state space from
// their values. A bound is either `integer(description, default, least, most)`, or `toggle(description, default)`. A
// toggle is 0 or 1 on the command line, and reaches `space` as a boolean.

import { ActorSpace } from '../actors/actor-space.ts'
import { describeModel, integer, toggle, type Explorable } from '../explorable.ts'
import { ModelSpace } from '../model-space.ts'
import type { Space } from '../space.ts'
import { lamportPaxos } from './lamport-paxos.ts'
import { lamportVoting } from './lamport-voting.ts'
import { multiPaxosSmr } from './multi-paxos-smr.ts'
import { pingPong } from './ping-pong.ts'
import { abdRegister } from './register/attiya-bar-noy-dolev.ts'
import { paxosRegister } from './register/paxos-register.ts'
import type { RegisterBounds } from './register/register-system.ts'
import { singleCopyRegister } from './register/single-copy.ts'
import { srikanthToueg } from './srikanth-toueg.ts'
import { transactionCommit } from './transaction-commit.ts'
import { twoPhaseCommit } from './two-phase-commit.ts'

const symmetry = toggle('1: merge states that differ only in node names')

/** Describes one of the models of a register, which all have the same bounds. */
function register(
  name: string,
  description: string,
  { defaultServers }: { readonly defaultServers: number },
  space: (bounds: RegisterBounds) => Space,
): Explorable {
  return describeModel({
    name,
    description,
    bounds: {
      clients: integer('Number of clients; each writes a value and then reads', 2),
      servers: integer('Number of servers', defaultServers),
      ordered: toggle('1: messages between two nodes arrive in order'),
    },
    // A `multiset` network delivers each message once, in any order.
    space: ({ ordered, ...bounds }) => space({ ...bounds, network: ordered ? 'ordered' : 'multiset' }),
  })
}

/** The models, in the order in which the command lists them. */
export const catalogue: readonly Explorable[] = [
  register(
    'paxos-register',
    'A register built on single-decree Paxos, with no lost or duplicate messages',
    { defaultServers: 3 },
    (bounds) => new ActorSpace(paxosRegister(bounds)),
  ),
  register(
    'abd-register',
    'A register without consensus (Attiya, Bar-Noy and Dolev)',
    { defaultServers: 2 },
    (bounds) => new ActorSpace(abdRegister(bounds)),
  ),
  register(
    'single-copy-register',
    'An unreplicated register, which is not linearizable with two servers',
    { defaultServers: 1 },
    (bounds) => new ActorSpace(singleCopyRegister(bounds)),
  ),
  describeModel({
    name: 'ping-pong',
    description: 'Two nodes that increment a counter in turn',
    bounds: {
      maxCount: integer('Highest count', 5),
      duplicating: toggle('1: messages may be duplicated'),
      lossy: toggle('1: messages may be lost'),
    },
    space: ({ duplicating, ...bounds }) =>
      new ActorSpace(pingPong({ ...bounds, network: duplicating ? 'duplicating' : 'multiset' })),
  }),
  describeModel({
    name: 'two-phase-commit',
    description: 'Two-phase commit with one transaction manager (Gray and Lamport)',
    bounds: { managers: integer('Number of resource managers', 3), symmetry },
    space: (bounds) => new ModelSpace(twoPhaseCommit(bounds.managers, bounds.symmetry)),
  }),
  describeModel({
    name: 'transaction-commit',
    description: 'The abstract specification of transaction commit (Gray and Lamport)',
    bounds: { managers: integer('Number of resource managers', 3) },
    space: ({ managers }) => new ModelSpace(transactionCommit(managers)),
  }),
  describeModel({
    name: 'lamport-paxos',
    description: "Lamport's TLA+ specification of Paxos",
    bounds: {
      acceptors: integer('Number of acceptors', 3),
      values: integer('Number of distinct values', 2),
      maxBallot: integer('Highest ballot, counting from 0', 1, 0),
    },
    space: (bounds) => new ModelSpace(lamportPaxos(bounds)),
  }),
  describeModel({
    name: 'lamport-voting',
    description: "Lamport's Voting specification, which Paxos implements",
    bounds: {
      acceptors: integer('Number of acceptors', 3, 1, 5),
      values: integer('Number of distinct values', 2, 1, 5),
      maxBallot: integer('Highest ballot, counting from 0', 1, 0),
      symmetry,
    },
    space: (bounds) => new ModelSpace(lamportVoting({ ...bounds, symmetric: bounds.symmetry })),
  }),
  describeModel({
    name: 'multi-paxos-smr',
    description: 'MultiPaxos-SMR from the TLA+ examples, with symmetry reduction',
    bounds: {
      replicas: integer('Number of replicas', 3, 1, 5),
      writes: integer('Number of write commands', 1),
      reads: integer('Number of read commands', 1, 0),
      maxBallot: integer('Highest ballot, counting from 1', 2),
    },
    space: (bounds) => new ModelSpace(multiPaxosSmr(bounds)),
  }),
  describeModel({
    name: 'srikanth-toueg',
    description: 'Byzantine reliable broadcast without signatures (bcastByz from the TLA+ examples)',
    bounds: {
      participants: integer('Number of nodes', 4, 4, 10),
      faults: integer('Number of Byzantine nodes that the thresholds tolerate', 1, 0, 3),
      liars: integer('Actual number of Byzantine nodes', 1, 0, 4),
      broadcast: toggle('0: the sender sends nothing', 1),
    },
    space: ({ broadcast, ...bounds }) => new ModelSpace(srikanthToueg({ ...bounds, isSent: broadcast })),
  }),
]
