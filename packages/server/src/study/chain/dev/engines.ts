import { overlay, type Environment, type NodeId, type Signs } from 'synod/internal/core'
import { bitsOf } from 'synod/internal/chain'
import type { Chain, ChainBlock, ChainState, Payment } from 'synod/internal/chain'
import {
  defaultDelegatedProofOfStakeOptions,
  DelegatedProofOfStake,
  delegatedProofOfStakeCodec,
} from 'synod/internal/protocols/delegated-proof-of-stake'
import type {
  Durable as DelegatedDurable,
  Message as DelegatedMessage,
} from 'synod/internal/protocols/delegated-proof-of-stake'
import { defaultProofOfStakeOptions, ProofOfStake, proofOfStakeCodec } from 'synod/internal/protocols/proof-of-stake'
import type { Durable as StakeDurable, Message as StakeMessage } from 'synod/internal/protocols/proof-of-stake'
import { defaultProofOfWorkOptions, ProofOfWork, proofOfWorkCodec } from 'synod/internal/protocols/proof-of-work'
import type { Durable, Message } from 'synod/internal/protocols/proof-of-work'
import { runParticipant } from 'synod/internal/runtime'
import type { RunningParticipant, RunParticipantOptions } from 'synod/internal/runtime'
import type { ChainEngineName } from './engine-names.ts'

// How `synod chain dev` starts a node of each blockchain protocol, with settings for a small chain on one machine.

/** The part of a node that this command uses, whichever protocol it runs. */
export interface ChainNode {
  readonly state: ChainState<ChainBlock, unknown>
  readonly chain: Pick<Chain<ChainBlock, unknown>, 'head' | 'ledger' | 'pool'>
  /** Returns whether the node has accepted the payment. */
  pay(payment: Payment): boolean
}

/** Settings that all nodes of a chain must share. */
export interface ChainSettings {
  /** When the chain began, in seconds since 1970. */
  readonly time: number
  /** How long a block takes on average, in milliseconds. */
  readonly blockInterval: number
  readonly balances: Readonly<Record<string, number>>
}

/** The settings of one node. */
export interface MemberSettings extends Pick<
  RunParticipantOptions<never, never, never>,
  'node' | 'data' | 'group' | 'members' | 'onHalt' | 'segmentBytes'
> {
  /** The address of a node that joins later. Undefined for a founder, whose address is in `members`. */
  readonly joinsAt: string | undefined
  readonly observer: {
    /** The node is starting. `records` are those that it has read from its disk. */
    begin(node: ChainNode, records: readonly unknown[]): void
    /** Its chain has changed above the height `kept`. */
    adopts(kept: number): void
    /** Its chain is final up to this height. */
    decides(height: number): void
  }
  /** The member's own key, and those of all accounts. */
  readonly signs: Signs
  /** Whether messages reach this peer. */
  readonly reaches: (peer: NodeId) => boolean
}

export interface ChainEngine {
  /** The verb for producing a block, as in "a and b mine a block". */
  readonly verb: string
  start(chain: ChainSettings, member: MemberSettings): Promise<RunningParticipant<ChainNode>>
}

/** Hashes per second for each node, a small fraction of what a CPU can do. */
const hashRate = 10_000

/** A block is final after about two epochs. */
const slotsPerEpoch = 4

export const chainEngines: Readonly<Record<ChainEngineName, ChainEngine>> = {
  'proof-of-work': {
    verb: 'mine',
    start: async ({ time, blockInterval, balances }, { signs, reaches, joinsAt, ...member }) => {
      // The target is chosen so that all nodes together find one block per interval.
      const hashesPerBlock = (hashRate * Object.keys(member.members).length * blockInterval) / 1000
      const bits = bitsOf(2n ** 256n / BigInt(Math.ceil(hashesPerBlock)))
      const options = { ...defaultProofOfWorkOptions, genesis: { time, bits, balances }, blockInterval, reward: 0 }

      return runParticipant<ProofOfWork, Message, Durable>({
        ...member,
        ...joining(joinsAt, { signs: false }),
        hashRate,
        codec: proofOfWorkCodec,
        make: (env, nodes) => new ProofOfWork(nodeEnvironment(env, reaches, signs), nodes, options),
      })
    },
  },
  'proof-of-stake': {
    verb: 'make',
    start: async ({ time, blockInterval, balances }, { signs, reaches, joinsAt, ...member }) => {
      const genesis = { time, balances, stakes: equalStakes(member) }
      // All nodes stop together, so nobody can offer them a forged history, however long they were absent.
      const rules = { blockInterval, slotsPerEpoch, reward: 0, absenceMax: Infinity }
      const options = { ...defaultProofOfStakeOptions, genesis, ...rules }

      return runParticipant<ProofOfStake, StakeMessage, StakeDurable>({
        ...member,
        ...joining(joinsAt, { signs: false }),
        codec: proofOfStakeCodec,
        make: (env, nodes) => new ProofOfStake(nodeEnvironment(env, reaches, signs), nodes, options),
      })
    },
  },
  'delegated-proof-of-stake': {
    verb: 'make',
    start: async ({ time, blockInterval, balances }, { signs, reaches, joinsAt, ...member }) => {
      const schedule = Object.keys(member.members)
      const genesis = { time, balances, stakes: equalStakes(member), schedule }
      const producers = schedule.length
      // The safe election rules apply from the first slot, even to a chain stored by a release that lacked them. Those
      // releases had no `elect` command, so such a chain has never had an election.
      const rules = { genesis, blockInterval, producers, reward: 0, safeElectionsFrom: 0 }
      const options = { ...defaultDelegatedProofOfStakeOptions, ...rules }

      return runParticipant<DelegatedProofOfStake, DelegatedMessage, DelegatedDurable>({
        ...member,
        ...joining(joinsAt, { signs: true }),
        codec: delegatedProofOfStakeCodec,
        make: (env, nodes) => new DelegatedProofOfStake(nodeEnvironment(env, reaches, signs), nodes, options),
      })
    },
  },
}

/** The option that makes a node a joiner. Only a DPoS joiner signs, because it may be elected. */
function joining(
  address: string | undefined,
  { signs }: { readonly signs: boolean },
): Pick<RunParticipantOptions<never, never, never>, 'join'> {
  return address === undefined ? {} : { join: { address, signs } }
}

/** Each founder's stake. It is large enough that absent validators can lose small fractions of it. */
const stake = 32_000_000_000

function equalStakes({ members }: Pick<MemberSettings, 'members'>): Readonly<Record<NodeId, number>> {
  return Object.fromEntries(Object.keys(members).map((id) => [id, stake]))
}

type Sends = Pick<Environment<never, never>, 'self' | 'send' | 'sendAhead'>

/** Adds the session's partitions and the node's keys to an environment. */
function nodeEnvironment<Env extends Sends>(env: Env, reaches: (peer: NodeId) => boolean, signs: Signs): Env & Signs {
  return Object.assign(partitioned(env, reaches), boundMethodsOf(signs))
}

/** Messages to peers that are out of reach are lost. */
function partitioned<Env extends Sends>(env: Env, reaches: (peer: NodeId) => boolean): Env {
  return overlay(env, {
    send: (to: NodeId, message: never) => {
      if (to === env.self || reaches(to)) env.send(to, message)
    },
    sendAhead: (to: NodeId, message: never, deferrable?: boolean) => {
      if (to === env.self || reaches(to)) env.sendAhead(to, message, deferrable)
    },
  }) as Env
}

/** Binds the methods, so that they can be copied onto an environment. */
function boundMethodsOf(signs: Signs): Signs {
  return {
    sign: (statement) => signs.sign(statement),
    verify: (signer, statement, signature) => signs.verify(signer, statement, signature),
  }
}
