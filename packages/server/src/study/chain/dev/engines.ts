import type { NodeId, Signs } from 'synod/internal/core'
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
import { nodeEnvironment } from './node-environment.ts'

// How `synod chain dev` starts a node of each blockchain protocol, or "engine", with settings for a small chain on one
// machine. The chain begins with a fixed set of nodes, the founders, which the option `members` lists with their
// addresses. Nodes that come later are joiners.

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
  /** The money in each account at the start. */
  readonly balances: Readonly<Record<string, number>>
}

/** The settings of one node. The inherited ones, such as its name and its data directory, go to `runParticipant`. */
export interface MemberSettings extends Pick<
  RunParticipantOptions<never, never, never>,
  'node' | 'data' | 'group' | 'members' | 'onHalt' | 'segmentBytes'
> {
  /** The address of a node that joins later. Undefined for a founder, whose address is in `members`. */
  readonly joinsAt: string | undefined
  readonly observer: {
    /** The node is starting. `records` are those that it has read from its disk. */
    begin(node: ChainNode, records: readonly unknown[]): void
    /** Its chain has changed. The first `kept` blocks are the same as before. */
    adopts(kept: number): void
    /** Its chain is final up to this height. */
    decides(height: number): void
  }
  /** Signs with the node's own key, and verifies the signatures of all nodes and accounts. */
  readonly signs: Signs
  /** Whether messages reach this peer. It is false while the user has partitioned the network between the two. */
  readonly reaches: (peer: NodeId) => boolean
}

export interface ChainEngine {
  /** The verb for producing a block, as in "a and b mine a block". */
  readonly verb: string
  start(chain: ChainSettings, member: MemberSettings): Promise<RunningParticipant<ChainNode>>
}

/** Hashes per second for each node, a small fraction of what a CPU can do. */
const hashRate = 10_000

/** Proof of stake finalizes a block after about two epochs, so short epochs let the user see that happen. */
const slotsPerEpoch = 4

/** The user stalls these chains on purpose, and the console explains the result, so the nodes report no waits. */
const noLog = { debug: ignore, info: ignore, warn: ignore, error: ignore }

function ignore(): void {}

// In all engines, producing a block earns no reward, so that only the user's payments change the balances.
export const chainEngines: Readonly<Record<ChainEngineName, ChainEngine>> = {
  'proof-of-work': { verb: 'mine', start: startProofOfWork },
  'proof-of-stake': { verb: 'make', start: startProofOfStake },
  'delegated-proof-of-stake': { verb: 'make', start: startDelegatedProofOfStake },
}

async function startProofOfWork(
  { time, blockInterval, balances }: ChainSettings,
  { signs, reaches, joinsAt, ...nodeSettings }: MemberSettings,
): Promise<RunningParticipant<ChainNode>> {
  // A block is valid if its 256-bit hash is below the target. We choose the target so that all founders together find
  // one block per interval. `bits` is the compact form in which a block stores it.
  const hashesPerBlock = (hashRate * Object.keys(nodeSettings.members).length * blockInterval) / 1000
  const target = 2n ** 256n / BigInt(Math.ceil(hashesPerBlock))
  const genesis = { time, bits: bitsOf(target), balances }
  const options = { ...defaultProofOfWorkOptions, genesis, blockInterval, reward: 0 }

  return runParticipant<ProofOfWork, Message, Durable>({
    ...nodeSettings,
    log: noLog,
    ...joinOption(joinsAt, { joinerSigns: false }),
    hashRate,
    codec: proofOfWorkCodec,
    make: (env, nodes) => new ProofOfWork(nodeEnvironment(env, reaches, signs), nodes, options),
  })
}

async function startProofOfStake(
  { time, blockInterval, balances }: ChainSettings,
  { signs, reaches, joinsAt, ...nodeSettings }: MemberSettings,
): Promise<RunningParticipant<ChainNode>> {
  const genesis = { time, balances, stakes: equalStakes(nodeSettings) }
  // `absenceMax` normally limits how long a node may be away, because it could be offered a forged history afterwards.
  // Here all nodes stop and start together, so nobody could offer one.
  const rules = { blockInterval, slotsPerEpoch, reward: 0, absenceMax: Infinity }
  const options = { ...defaultProofOfStakeOptions, genesis, ...rules }

  return runParticipant<ProofOfStake, StakeMessage, StakeDurable>({
    ...nodeSettings,
    log: noLog,
    ...joinOption(joinsAt, { joinerSigns: false }),
    codec: proofOfStakeCodec,
    make: (env, nodes) => new ProofOfStake(nodeEnvironment(env, reaches, signs), nodes, options),
  })
}

async function startDelegatedProofOfStake(
  { time, blockInterval, balances }: ChainSettings,
  { signs, reaches, joinsAt, ...nodeSettings }: MemberSettings,
): Promise<RunningParticipant<ChainNode>> {
  // The schedule lists the producers, which take turns. Until the first election, they are the founders.
  const schedule = Object.keys(nodeSettings.members)
  const genesis = { time, balances, stakes: equalStakes(nodeSettings), schedule }
  const producers = schedule.length

  // Releases before 0.2.0 had other rules for elections, and `safeElectionsFrom` is the slot at which a chain switches
  // to the current ones. Even a chain that such a release has stored can switch at slot 0: the release had no `elect`
  // command, so the chain contains no election that the rules could affect.
  const rules = { genesis, blockInterval, producers, reward: 0, safeElectionsFrom: 0 }
  const options = { ...defaultDelegatedProofOfStakeOptions, ...rules }

  return runParticipant<DelegatedProofOfStake, DelegatedMessage, DelegatedDurable>({
    ...nodeSettings,
    log: noLog,
    // Only in this protocol can a joiner be elected, and then it signs blocks.
    ...joinOption(joinsAt, { joinerSigns: true }),
    codec: delegatedProofOfStakeCodec,
    make: (env, nodes) => new DelegatedProofOfStake(nodeEnvironment(env, reaches, signs), nodes, options),
  })
}

/**
 * The `join` option of `runParticipant` for a joiner. `joinerSigns` says whether the joiner may ever sign a block. A
 * founder has no `address` here, and gets no such option.
 */
function joinOption(
  address: string | undefined,
  { joinerSigns }: { readonly joinerSigns: boolean },
): Pick<RunParticipantOptions<never, never, never>, 'join'> {
  return address === undefined ? {} : { join: { address, signs: joinerSigns } }
}

/** Each founder's stake. It is large enough that absent validators can lose small fractions of it. */
const stake = 32_000_000_000

function equalStakes({ members }: Pick<MemberSettings, 'members'>): Readonly<Record<NodeId, number>> {
  return Object.fromEntries(Object.keys(members).map((id) => [id, stake]))
}
